package expand

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// AddServer returns a configuration's text with one more server in a backend, behind those that are there. Everything else stays as it is, byte for byte.
// Weight 0 says none. Whether the result is a configuration is for ParseFile to say.
func AddServer(text []byte, backend, server, address string, weight int) ([]byte, error) {
	b, servers, err := serversIn(text, backend)
	if err != nil {
		return nil, err
	}
	for _, word := range []string{server, address} {
		if strings.ContainsAny(word, "\"\\$%\r\n") {
			return nil, fmt.Errorf("%q cannot be a name or an address", word)
		}
	}
	list := serverListIn(text, b)
	if findServer(servers, server) != nil || list.index(server) >= 0 {
		return nil, fmt.Errorf("backend %q has a server %q already", backend, server)
	}
	var last hcl.Range
	switch {
	case list.entries != nil && weight == 0 && server == config.ServerName(address):
		return list.with(address), nil
	case len(servers) > 0:
		last = servers[len(servers)-1].Range()
	case list.entries != nil:
		last = b.Body.Attributes["servers"].SrcRange
	default:
		return nil, fmt.Errorf("backend %q has no server block after which the new one could be added", backend)
	}
	if last.Start.Line == b.Range().Start.Line {
		return nil, fmt.Errorf("edit the configuration yourself: backend %q is written in one line", backend)
	}
	indent := string(text[lineOf(text, last.Start.Byte):last.Start.Byte])
	added := fmt.Sprintf("\n%sserver \"%s\" { address = \"%s\" }", indent, server, address)
	if weight != 0 {
		added = fmt.Sprintf("\n%[1]sserver \"%[2]s\" {\n%[1]s  address = \"%[3]s\"\n%[1]s  weight  = %[4]d\n%[1]s}", indent, server, address, weight)
	}
	end := endOfLine(text, last.End.Byte)
	return bytes.Join([][]byte{text[:end], text[end:]}, []byte(added)), nil
}

// RemoveServer returns a configuration's text without a server of a backend. Everything else stays as it is, comments above the server too.
func RemoveServer(text []byte, backend, server string) ([]byte, error) {
	b, servers, err := serversIn(text, backend)
	if err != nil {
		return nil, err
	}
	var gone hcl.Range
	list := serverListIn(text, b)
	switch i, block := list.index(server), findServer(servers, server); {
	case block != nil:
		gone = block.Range()
	case i >= 0 && len(list.entries) > 1:
		return list.without(i), nil
	case i >= 0 && len(servers) == 0:
		return nil, fmt.Errorf("%s is the only server of %s %q", server, b.Type, b.Labels[0])
	case i >= 0:
		if _, secure := config.WithoutScheme(list.entries[i].Value); secure && !HasWord(b, "tls") {
			return nil, fmt.Errorf("edit the configuration yourself: the other servers have TLS only through the address of %s", server)
		}
		gone = b.Body.Attributes["servers"].SrcRange
	default:
		return nil, fmt.Errorf("backend %q has no server %q", backend, server)
	}
	from, to := lineOf(text, gone.Start.Byte), endOfLine(text, gone.End.Byte)
	return append(bytes.Clone(text[:from]), text[min(to+1, len(text)):]...), nil
}

// serversIn finds a backend in a text, or the site or route that stands for it, and its server blocks
// in written order.
func serversIn(text []byte, backend string) (*hclsyntax.Block, []*hclsyntax.Block, error) {
	src := syntax.NewSource("", text)
	f, diags := hclsyntax.ParseConfig(src.Fold(), "", hcl.InitialPos)
	if diags.HasErrors() {
		return nil, nil, fmt.Errorf("edit the configuration yourself: %w", diags)
	}
	tree := f.Body.(*hclsyntax.Body)
	owner := Tree(src, tree).owners[backend]
	for _, b := range tree.Blocks {
		if b.Type != "backend" || len(b.Labels) != 1 || b.Labels[0] != backend {
			continue
		}
		b = cmp.Or(owner, b)
		var servers []*hclsyntax.Block
		for _, s := range b.Body.Blocks {
			if s.Type == "server" && len(s.Labels) == 1 {
				servers = append(servers, s)
			}
		}
		return b, servers, nil
	}
	return nil, nil, fmt.Errorf("there is no backend %q", backend)
}

func findServer(servers []*hclsyntax.Block, name string) *hclsyntax.Block {
	for _, s := range servers {
		if s.Labels[0] == name {
			return s
		}
	}
	return nil
}

// lineOf is where the line begins that has the byte at.
func lineOf(text []byte, at int) int { return bytes.LastIndexByte(text[:at], '\n') + 1 }

// endOfLine is where it ends, before the line end.
func endOfLine(text []byte, at int) int {
	if n := bytes.IndexByte(text[at:], '\n'); n >= 0 {
		return at + n
	}
	return len(text)
}
