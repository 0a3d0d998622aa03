package state

import (
	"fmt"
	"testing"
)

func addition(chain string, names ...string) (c AddCertificates) {
	for _, name := range names {
		c.Each = append(c.Each, NewCertificate{name, []CertificatePair{{"ecdsa", []byte(chain), []byte("sealed")}}})
	}
	return c
}

// Two hosts start at once, and one of them has a further file and an older one.
func TestAddedCertificatesReplaceNone(t *testing.T) {
	v := &View{Cluster: Cluster{Level: Level}}
	for _, c := range []Command{addition("first", "shop", "blog"), WithdrawCertificates{Names: []string{"blog"}}, addition("second", "blog", "shop", "api", "api")} {
		var err error
		if v, err = v.Preview(c); err != nil {
			t.Fatal(err)
		}
	}
	got := v.History[len(v.History)-1].What
	for _, c := range v.Certificates {
		got += fmt.Sprintf("; %s %s %v %d", c.Name, c.Pairs[0].Chain, c.Withdrawn, len(c.Replaced))
	}
	if want := "certificate api imported; api second false 0; blog first true 0; shop first false 0"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}

	var tooMany []string
	for i := range maxCertificates - len(v.Certificates) + 1 {
		tooMany = append(tooMany, fmt.Sprint("c", i))
	}
	for what, c := range map[string]AddCertificates{
		"no new one": addition("third", "shop"), "no name": addition("third", "new", ""), "too many": addition("third", tooMany...),
	} {
		if _, err := v.Preview(c); err == nil {
			t.Errorf("a command with %s is accepted", what)
		}
	}
	if _, err := v.Preview(addition("third", tooMany[1:]...)); err != nil {
		t.Errorf("a command that fills the store is refused: %v", err)
	}
}

func TestTheHistoryNamesThreeAddedCertificates(t *testing.T) {
	names := []string{"a", "b", "c", "d"}
	for n, want := range map[int]string{3: "certificate a imported, with b, c", 4: "certificate a imported, with b, c and 1 more"} {
		v, err := (&View{Cluster: Cluster{Level: Level}}).Preview(addition("chain", names[:n]...))
		if err != nil {
			t.Fatal(err)
		}
		if got := v.History[0].What; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
