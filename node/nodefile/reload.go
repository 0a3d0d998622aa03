package nodefile

import (
	"slices"

	"github.com/skeinlb/skein/config"
)

// InPlace returns n with those settings of file that a running process can change.
func InPlace(n config.Node, file *config.Node) *config.Node {
	n.Admin, n.AdminCertificate, n.Metrics, n.Weight = file.Admin, file.AdminCertificate, file.Metrics, file.Weight
	n.Hooks, n.Checks, n.Watch, n.Notify, n.Scripts = file.Hooks, file.Checks, file.Watch, file.Notify, file.Scripts
	n.Members, n.SecretFile = file.Members, file.SecretFile
	n.Configuration, n.Certificates, n.Secrets = file.Configuration, file.Certificates, file.Secrets
	n.CertificateDirectories = file.CertificateDirectories
	n.ReadPaths, n.WritePaths = file.ReadPaths, file.WritePaths
	return &n
}

// FixedChanges names the settings in which a and b differ, and which InPlace leaves out.
func FixedChanges(a, b *config.Node) (words []string) {
	for _, setting := range []struct {
		word string
		same bool
	}{
		{"name", a.Name == b.Name},
		{"data_dir", a.DataDir == b.DataDir},
		{"advertise", a.Advertise == b.Advertise},
		{"port", a.Port == b.Port},
		{"heartbeat", slices.Equal(a.Heartbeat, b.Heartbeat)},
		{"peers", slices.Equal(a.Peers, b.Peers)},
		{"interface", a.Interface == b.Interface},
		{"role", a.Role == b.Role},
		{"max_connections", a.MaxConnections == b.MaxConnections},
		{"record", a.Record == b.Record},
		{"memory", a.Memory == b.Memory},
	} {
		if !setting.same {
			words = append(words, setting.word)
		}
	}
	return words
}
