package config

import "net/netip"

// DefaultPort is where the nodes of a cluster reach one another: Raft, API and join by TCP, gossip by UDP; heartbeats go to the
// next port.
const DefaultPort = 7940

// Role is what a node does in its cluster.
type Role uint8

const (
	Balancer Role = iota + 1 // carries traffic and holds addresses
	Witness                  // only votes: no traffic, no addresses
)

func (r Role) String() string {
	switch r {
	case Balancer:
		return "balancer"
	case Witness:
		return "witness"
	}
	return "unknown"
}

// Node is what one host says of itself in its node.hcl.
type Node struct {
	Name      string
	DataDir   string     // absolute
	Advertise netip.Addr // where the other nodes reach this one
	Port      uint16     // one TCP port for Raft, API and join; gossip by UDP on the same, heartbeats by UDP on the next
	Interface string     // where VIPs go; "": the one whose subnet contains the address
	Role      Role
	Metrics   netip.AddrPort // where Prometheus finds this node; the zero one: nowhere

	Admin            netip.AddrPort // where people and their programs reach the API, with TLS; the zero one: nowhere
	AdminCertificate string         // of the cluster's store; "": one that the cluster's own authority signs

	MaxConnections int   // of clients, at once; 0: as many as there are descriptors
	Memory         int64 // It is the agent's budget in bytes; 0: it follows from the cgroup and the host.

	Record Recording

	// Weight is this host's share of the flows of a VIP with Spread. Zero means 100.
	Weight int

	// Heartbeat are further addresses of this host at which its guard is heard, each on a link of its own. The first ones of all nodes
	// belong to one network, and so do the second ones.
	Heartbeat []netip.Addr

	// Peers are addresses at which the other nodes are looked for, besides those that the cluster has stored.
	Peers []netip.Addr

	// Members are the sorted addresses of all hosts, which form a cluster with the secret in
	// SecretFile. With them the file may leave out Name and Advertise, which are zero then.
	Members    []netip.Addr
	SecretFile string

	// The cluster follows these files of the host. Configuration may be a directory.
	Configuration string
	Certificates  []CertificateSource
	Secrets       []SecretSource

	CertificateDirectories []string // Each file in them is a certificate; see CertificatesIn.

	// At and below these paths, root opens files for an agent that runs as another user.
	ReadPaths  []string
	WritePaths []string // for logs and sockets

	Hooks  []*Hook      // programs that run when something happens to this node
	Checks []*HostCheck // programs that say whether this host is fit
	Watch  []string     // interfaces without which it is not
	Notify []*Notify    // where the leader tells what happens

	Scripts []*Script // programs that check servers
}

// CertificateSource names the files of a host from which the cluster takes a certificate.
type CertificateSource struct{ Name, Chain, Key string }

// SecretSource names the file of a host from which the cluster takes a secret.
type SecretSource struct{ Name, File string }
