package draft

import (
	"slices"
	"strings"
)

// Secret is a password of the original, which the new file only refers to.
type Secret struct{ Name, Value string }

// Reference returns the expression that stands for the secret.
func (s Secret) Reference() string { return "secret(" + Quote(s.Name) + ")" }

// Secret returns the expression for a password, and notes the command that stores it. what stands
// for the line in the report, and must not have the password.
func (d *Draft) Secret(at Place, what, name, value string) string {
	i := slices.IndexFunc(d.Secrets, func(s Secret) bool { return s.Value == value })
	if i < 0 {
		taken := map[string]bool{}
		for _, s := range d.Secrets {
			taken[s.Name] = true
		}
		i, d.Secrets = len(d.Secrets), append(d.Secrets, Secret{Unique(Name(name), taken), value})
	}
	way := "store it before you apply the file: skein secret set " + d.Secrets[i].Name
	if d.Node.Wanted {
		way = "write the password into " + d.Secrets[i].file() + " on each host, with mode 600"
	}
	d.Notes.Add(Note{Place: at, Kind: Changed, What: what, Why: "the password is a secret now, and is not in the new file", Way: way, Task: true})
	return d.Secrets[i].Reference()
}

// Credential returns the value of a request header, with a secret for its password if it has one.
func (d *Draft) Credential(at Place, what, name string, f Field) Text {
	value, constant := f.Value.Constant()
	header := strings.ToLower(fieldName(f.Name))
	if !constant || value == "" || !slices.Contains(credentialHeaders, header) {
		return f.Value
	}
	return Value(d.Secret(at, what+" "+f.Name+" ...", name+"-"+header, value))
}

var credentialHeaders = []string{"authorization", "proxy-authorization", "x-api-key", "x-auth-token"}
