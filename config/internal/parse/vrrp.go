package parse

import (
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

const maxVRRPKeys = limits.VRRPKeys

var vrrpKeySecret = secretKind{`a key of 32 to 64 bytes, as text or as "hex:" and hexadecimal digits`, func(v string) bool { return vrrpKey(v) != "" }}

// vrrpKey converts a key in keepalived's notation to hexadecimal digits; "": it is not valid.
func vrrpKey(v string) string {
	v = strings.TrimRight(v, "\r\n")
	key := []byte(v)
	var err error
	if digits, is := strings.CutPrefix(v, "hex:"); is {
		key, err = hex.DecodeString(digits)
	}
	if err != nil || len(key) < 32 || len(key) > 64 || strings.HasPrefix(v, "file:") {
		return ""
	}
	return hex.EncodeToString(key)
}

// vrrpAuth reads the authentication of a vrrp block.
func (p *Parser) vrrpAuth(b *syntax.Body, r *config.VRRP) {
	if e := b.Attr("password"); e != nil {
		var ok bool
		if r.Password, _, ok = p.confidential(e, `"password"`, fieldSecret); ok && r.Password == "" {
			p.Errorf(e.Range(), "delete it, or write keepalived's auth_pass", `"password" is empty`)
		}
		if r.Version == 3 {
			p.Errorf(b.NameRange("password"), "write version = 2, which is keepalived's default. With version 3 keepalived ignores its password", "VRRP version 3 has no password")
		}
	}
	h := b.Plain("auth_hmac")
	if h == nil {
		return
	}
	if b.Has("password") {
		p.Errorf(b.NameRange("password"), "delete the password: with auth_hmac, keepalived ignores it", "%s has both password and auth_hmac", b.What)
	}
	r.HMAC = &config.VRRPHMAC{Mode: config.HMACEnforce, Window: min(max(3*r.Interval.Truncate(time.Second), 5*time.Second), 5*time.Minute)}
	p.vrrpKeys(h, r.HMAC)
	if e := h.Attr("mode"); e != nil {
		r.HMAC.Mode, _ = p.OneOf(e, `"mode"`, config.HMACEnforce, config.HMACPermissive, config.HMACReceiveOnly)
	}
	if e := h.Attr("time_window"); e != nil {
		r.HMAC.Window, _ = p.Duration(e, `"time_window"`, time.Second, 5*time.Minute)
	}
	if e := h.Attr("anti_replay"); e != nil {
		if v, _ := p.OneOf(e, `"anti_replay"`, "time", "monotonic"); v == "monotonic" {
			if r.HMAC.Window = 0; h.Has("time_window") {
				p.Errorf(h.NameRange("time_window"), "delete one of them", `"time_window" has no effect with anti_replay = "monotonic"`)
			}
		}
	}
	h.Done()
}

// vrrpKeys reads the keys of an auth_hmac block, and which of them signs.
func (p *Parser) vrrpKeys(b *syntax.Body, h *config.VRRPHMAC) {
	const example = `write keys = { 1 = secret("vrrp") }`
	has := func(id int) bool {
		return slices.ContainsFunc(h.Keys, func(k config.VRRPKey) bool { return int(k.ID) == id })
	}
	before := p.Errors.Total
	if e := b.Attr("keys"); e != nil {
		p.EachOf(e, `"keys"`, func(name syntax.Text, value hclsyntax.Expression, what string) {
			id, err := strconv.Atoi(name.Value)
			if err != nil || id < 1 || id > 255 || has(id) {
				p.Errorf(name.Range, "each key has a number of its own, from 1 to 255, as in keepalived.conf", "%q cannot be the id of this key", name.Value)
				return
			}
			v, known, ok := p.confidential(value, what, vrrpKeySecret)
			if ok && known {
				if v = vrrpKey(v); v == "" {
					p.Errorf(value.Range(), `store keepalived's key, or the content of its file, with `+"`skein secret set vrrp`"+`, and write secret("vrrp")`, "key %d is not %s", id, vrrpKeySecret.is)
				}
			}
			h.Keys = append(h.Keys, config.VRRPKey{ID: uint8(id), Hex: v})
		})
	}
	active := b.Attr("active_key")
	switch {
	case p.Errors.Total > before:
	case len(h.Keys) == 0:
		b.Lacks([]string{"keys"}, example, "%s has no keys", b.What)
	case len(h.Keys) > maxVRRPKeys:
		p.Errorf(b.NameRange("keys"), "delete those that no router signs with", "%s has more than %d keys", b.What, maxVRRPKeys)
	case active != nil:
		id, ok := p.Integer(active, `"active_key"`, 1, 255)
		if h.ActiveKey = uint8(id); ok && !has(id) {
			p.Errorf(active.Range(), `write one of the numbers in "keys"`, "there is no key %d", id)
		}
	case len(h.Keys) > 1:
		p.Errorf(b.Header, fmt.Sprintf("write the key that signs: active_key = %d", h.Keys[0].ID), "%s has several keys and no active_key", b.What)
	default:
		h.ActiveKey = h.Keys[0].ID
	}
}

// vrrpPeers reads the routers of a group that uses unicast. It returns nil if there are none.
func (p *Parser) vrrpPeers(b *syntax.Body, v *config.VIP) *config.VRRPUnicast {
	const hint = `write each host's own address, as in peers = ["198.51.100.1", "198.51.100.2"]`
	for _, word := range []string{"unicast_peer", "unicast_src_ip"} {
		b.Misplaced(word, config.Quote(word)+" is a word of keepalived", hint)
	}
	e := b.Attr("peers")
	if e == nil {
		return nil
	}
	u := &config.VRRPUnicast{}
	for _, t := range p.Strs(e, `"peers"`) {
		switch a, err := syntax.AddressOf(t.Value); {
		case err != nil || !syntax.IsHostAddress(a) || a.IsLoopback() || a.Is4In6() || a.Zone() != "":
			p.Errorf(t.Range, hint, "%q is not the IP address of a router", t.Value)
		case slices.ContainsFunc(v.Addresses, func(own netip.Prefix) bool { return own.Addr() == a }):
			p.Errorf(t.Range, hint, "%s is the virtual address", a)
		case len(v.Addresses) > 0 && a.Is4() != v.Addresses[0].Addr().Is4():
			p.Errorf(t.Range, "write addresses of the vip's family", "%s and %s are of different families", a, v.Addresses[0].Addr())
		case slices.Contains(u.Peers, a):
			p.Errorf(t.Range, "delete one of them", `"peers" has %s twice`, a)
		default:
			u.Peers = append(u.Peers, a)
		}
	}
	if len(u.Peers) > limits.Nodes {
		p.Errorf(e.Range(), "use multicast", `"peers" has %d addresses, and the limit is %d`, len(u.Peers), limits.Nodes)
	}
	return u
}
