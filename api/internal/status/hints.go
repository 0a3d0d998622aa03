package status

import (
	"fmt"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/internal/fact"
)

// A cluster is run from files or by commands. A next step names the way that this one uses, and
// only hosts that respond.

// hasMembersList reports whether the node that was asked has members in its node.hcl.
func (s *summary) hasMembersList() bool {
	r := s.ReportOf(s.AsOf.Node)
	return r != nil && r.MembersListed
}

// fileOf returns "PATH on NODE" for an object that comes from a file, or "". It prefers a file that
// matches the cluster.
func (s *summary) fileOf(object string) (where string) {
	for _, n := range s.Nodes {
		for i := 0; n.Report != nil && i < len(n.Report.Files); i++ {
			if f := n.Report.Files[i]; f.Object == object && f.Path != "" {
				if where = f.Path + " on " + n.Name; !f.Differs {
					return where
				}
			}
		}
	}
	return where
}

// applyCommand is what puts an edit of the configuration into force.
func (s *summary) applyCommand() string {
	if s.fileOf("configuration") != "" {
		return "`skein reload`"
	}
	return "`skein apply`"
}

func (s *summary) firstConfigurationHint() string {
	if file := s.fileOf("configuration"); file != "" {
		return "write or correct " + file + ", then `skein reload` there"
	} else if s.hasMembersList() {
		return "name a `configuration` in node.hcl, then `skein reload`"
	}
	return "`skein apply FILE`"
}

func (s *summary) renewHint(certificate string, sites []string) string {
	users := ""
	if len(sites) > 0 {
		users = " for " + problems.SiteNames(sites)
	}
	if file := s.fileOf("certificate " + certificate); file != "" {
		return "renew " + file + users
	} else if s.hasMembersList() {
		return fmt.Sprintf("renew it%s, name its files in a block certificate %q in node.hcl, then `skein reload`", users, certificate)
	}
	return fmt.Sprintf("renew it%s, then `skein cert import %s FILE...`", users, certificate)
}

func (s *summary) addHostHint() string {
	if s.hasMembersList() {
		return "add the new host to members in node.hcl on all hosts, reload them, and start it"
	}
	return "`skein cluster token` here, then the printed `skein cluster join` on the new host"
}

func (s *summary) absentNodeHint(n *document.NodeStatus) string {
	const look = "check that host and its network, and start skein there (`systemctl start skein`)"
	switch {
	case n.Stopped:
		return "start it again: `systemctl start skein` on " + n.Name
	case s.hasMembersList():
		return look + ". If it is permanently lost, rebuild it with the same files, or delete it from members and reload"
	case s.AsOf.Quorum:
		return fmt.Sprintf("%s, or run `skein node remove %s` if it is permanently lost", look, n.Name)
	}
	return look
}

// protectLoadedFiles replaces the advice to overwrite a file that has run, for as long as clients
// suffer under the configuration that has replaced it.
func (s *summary) protectLoadedFiles() {
	if s.worstFinding() <= fact.NoReserve {
		return
	}
	loaded := func(f document.FileReport) bool { return f.Object == "configuration" && f.Sum != "" && !f.Pending }
	for i, a := range s.Alarms {
		r := s.ReportOf(a.Node)
		if a.Code == fact.FileDiffers.Code && a.Subject == "configuration" && r != nil && slices.ContainsFunc(r.Files, loaded) {
			s.Alarms[i].Hint = "keep this file while clients fail: it may be the last one that has worked. `skein history` lists the changes since"
		}
	}
}

// unlessShortOfCPU returns a hint to open a port between the nodes, unless one of them lacks CPU
// time. Such a node misses the same deadlines as one behind a closed port.
func (s *summary) unlessShortOfCPU(portHint string, nodes ...string) string {
	if shortage := s.CPUShortage(nodes...); shortage != "" {
		return shortage + ": give it more CPU time, or stop other programs there"
	}
	return portHint
}

// silentHint is for a node whose API has neither responded nor refused the connection. Its load is
// unknown, so the port is named only if this node's own connections to it do not succeed.
func (s *summary) silentHint(n *document.NodeStatus) string {
	hint := "check the CPU load and `journalctl -u skein` on that host"
	if own := s.ReportOf(s.AsOf.Node); own != nil {
		if p := peerOf(own, n.Name); p != nil && p.Reached != nil && *p.Reached {
			return s.unlessShortOfCPU(hint, s.AsOf.Node)
		}
	}
	hint += fmt.Sprintf(", and that %s is open there for all nodes", firewallPort(n, 0, "tcp"))
	return s.unlessShortOfCPU(hint, s.AsOf.Node)
}
