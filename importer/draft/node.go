package draft

import (
	"cmp"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	model "github.com/skeinlb/skein/internal/config"
)

// HostDir is where the package expects the files of a host.
const HostDir = "/etc/skein"

// SecretFile is where node.hcl expects the cluster's secret.
const SecretFile = HostDir + "/cluster.secret"

// adminPort is the usual port of the dashboard.
const adminPort = "7943"

// Node is what node.hcl has on all hosts.
type Node struct {
	Wanted     bool         // The file is written. Otherwise the report has commands in its place.
	Members    []netip.Addr // nil: The files do not name them.
	Hosts      []string     // The names of all hosts whose files were read, as in Host.
	Statistics string       // The original shows statistics at this address; "": nowhere.

	CertificateUses []CertificateUse
	certificates    []Certificate                    // Each file is here once.
	directories     []string                         // of certificates
	inDirectories   map[model.CertificateSource]bool // These certificates need no block.
	paths           string                           // These are the lines `read_paths` and `write_paths`.
}

// Certificate is a pair of files that the original loads.
type Certificate struct {
	Name, Chain, Key string
	Flags            string // of `skein cert import`
	Client           bool   // A backend presents it to its servers.
}

// CertificateUse is a line of the original that loads a certificate.
type CertificateUse struct {
	Certificate
	Place Place
	What  string
}

func (s Secret) file() string { return HostDir + "/secrets/" + s.Name }

// Certificate records c, and returns its name. Different files never get the same name.
func (d *Draft) Certificate(at Place, what string, c Certificate) string {
	command := strings.TrimSpace(c.Chain+" "+c.Key) + c.Flags
	if c.Client {
		command += " --client"
	}
	c.Chain, c.Key = besideFile(at.File, c.Chain), besideFile(at.File, cmp.Or(c.Key, c.Chain))
	d.Node.CertificateUses = append(d.Node.CertificateUses, CertificateUse{c, at, what})
	all := &d.Node.certificates
	i := slices.IndexFunc(*all, func(o Certificate) bool { return o.Chain == c.Chain })
	if i < 0 {
		taken := map[string]bool{}
		for _, o := range *all {
			taken[o.Name] = true
		}
		c.Name = Unique(Name(c.Name), taken)
		i, *all = len(*all), append(*all, c)
	}
	name := (*all)[i].Name
	note := Note{Place: at, Kind: Changed, What: what, Task: true,
		Why: "the cluster stores certificates itself; import them once", Way: "skein cert import " + name + " " + command}
	if d.Node.Wanted {
		note.Kind, note.Task, note.Why = Dropped, false, "node.hcl loads the certificate; only a cluster without that file needs a command"
	}
	d.Notes.Add(note)
	return name
}

// CertificateDirectory has node.hcl load the files of dir, whose names are sorted, and returns their
// certificates. One that the original loads with another key, or whose name is taken, still gets a
// block.
func (d *Draft) CertificateDirectory(at Place, dir string, files []string) []model.CertificateSource {
	if n, whole := &d.Node, besideFile(at.File, dir); !slices.Contains(n.directories, whole) {
		if n.directories == nil {
			n.inDirectories = map[model.CertificateSource]bool{}
		}
		n.directories = append(n.directories, whole)
		for _, c := range model.CertificatesIn(whole, files) {
			n.inDirectories[c] = true
		}
	}
	return model.CertificatesIn(dir, files)
}

// LaterCertificates stands in a listener's certificates for the files that a directory may get.
const LaterCertificates = model.AnyCertificate

// shownCertificates settles LaterCertificates in a frontend's list. "*" would also show the
// certificates of other frontends, so it is written only if there are none. The first certificate
// stays named, because it is the default.
func (d *Draft) shownCertificates(names []string) []string {
	if !slices.Contains(names, LaterCertificates) {
		return names
	}
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == LaterCertificates })
	if slices.ContainsFunc(d.Node.certificates, func(c Certificate) bool { return !slices.Contains(names, c.Name) }) {
		return names
	}
	return append(names[:min(len(names), 1)], model.AnyCertificate)
}

// besideFile makes a path absolute. A relative one begins at the directory of the file.
func besideFile(file, path string) string {
	if !filepath.IsAbs(path) {
		path, _ = filepath.Abs(filepath.Join(filepath.Dir(file), path)) // The file was read, so its directory exists.
	}
	return path
}

// Admin returns the address of the dashboard, or "" if the original has no statistics. It is that
// of the statistics, so that it is open to no further network. Only a VIP cannot serve every node.
func (d *Draft) Admin() string {
	address := d.Node.Statistics
	if address == "" {
		return ""
	}
	for _, p := range d.Parts {
		if v, is := p.(*VIP); is && slices.ContainsFunc(v.Addresses, func(a string) bool { return strings.HasPrefix(a, address+"/") }) {
			address = "127.0.0.1"
		}
	}
	return net.JoinHostPort(address, adminPort)
}

// WriteNode returns the whole node.hcl of a host, which `skein fmt` has still to lay out.
func (d *Draft) WriteNode(host, configuration string) string {
	var members []string
	for _, a := range d.Node.Members {
		members = append(members, a.String())
	}
	text := "members = " + List(members)
	if members == nil {
		text += ` # each host's own address, as in ["198.51.100.1", "198.51.100.2"]`
	}
	text += "\nsecret_file = " + Quote(SecretFile) + "\nconfiguration = " + Quote(configuration) + "\n"
	if slices.Contains(members, d.Node.Statistics) && slices.Contains(members, host) {
		text += "admin = " + Quote(net.JoinHostPort(host, adminPort)) + "\n"
	} else if admin := d.Admin(); admin != "" {
		text += "admin = " + Quote(admin) + "\n"
	}
	if dirs := d.Node.directories; len(dirs) == 1 {
		text += "certificate_directory = " + Quote(dirs[0]) + "\n"
	} else if len(dirs) > 1 {
		text += "certificate_directory = " + List(dirs) + "\n"
	}
	text += d.Node.paths
	var own Host
	for _, h := range d.Hosts {
		if h.Name == host || h.Name == everyHost {
			own.Watch, own.Parts = concat(own.Watch, h.Watch), concat(own.Parts, h.Parts)
		}
	}
	var sources []*Block
	for _, c := range d.Node.certificates {
		if d.Node.inDirectories[model.CertificateSource{Name: c.Name, Chain: c.Chain, Key: c.Key}] {
			continue
		}
		b := &Block{Kind: "certificate", Name: c.Name}
		b.Set("chain", Quote(c.Chain))
		b.Set("key", Quote(c.Key))
		sources = append(sources, b)
	}
	for _, s := range d.Secrets {
		b := &Block{Kind: "secret", Name: s.Name}
		b.Set("file", Quote(s.file()))
		sources = append(sources, b)
	}
	own.Parts = concat(sources, own.Parts)
	return text + "\n" + own.Write()
}

// RefuseInNode makes a decision of an error in the part of node.hcl that comes from these files.
// The value stays in node.hcl, because a host must not start without a check or a hook.
func (d *Draft) RefuseInNode(check Check, files []File, r Refusal) {
	d.Notes.Add(Note{Place: check.placeIn(files, r.Value), Kind: Decide, What: r.Value,
		Why: "skein refuses node.hcl until you decide: " + r.Why, Way: cmp.Or(r.Way, "correct it there")})
}

// PermitPaths gives node.hcl its `read_paths` and `write_paths`, which come from these files, and
// lists them in the report.
func (d *Draft) PermitPaths(check Check, files []File, read, write []string) {
	for _, list := range []struct {
		word  string
		paths []string
	}{{"read_paths", read}, {"write_paths", write}} {
		if len(list.paths) == 0 {
			continue
		}
		line := list.word + " = " + List(list.paths)
		d.Node.paths += line + "\n"
		note := Note{Place: check.placeIn(files, list.paths[0]), Kind: Changed, What: list.word,
			Why: "the service does not run as root, so node.hcl permits " + strings.Join(list.paths, ", ")}
		if !d.Node.Wanted {
			note.Why, note.Way, note.Task = "the service does not run as root, and needs them for its files", "add to node.hcl: "+line, true
		}
		d.Notes.Add(note)
	}
}

// placeIn returns the first line of the files that has a value, or else their beginning.
func (c Check) placeIn(files []File, value string) Place {
	from := slices.IndexFunc(files, func(f File) bool { return strings.Contains(f.Text, strings.Trim(value, `"`)) })
	if len(files) > 0 {
		c.Source = files[max(from, 0)].Name
	}
	return c.origin(spot{}, value)
}

// CertificateFiles returns the paths that node.hcl loads certificates and keys from.
func (n Node) CertificateFiles() (paths []string) {
	for _, c := range n.certificates {
		paths = append(paths, c.Chain, c.Key)
	}
	return slices.Compact(paths)
}
