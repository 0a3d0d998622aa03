package verify

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// Values are what probes are made of.
type Values struct {
	Sites    []Site
	Paths    []string
	Methods  []string
	Queries  []string
	Headers  []string
	Clients  []netip.Addr
	Upgrades bool   // Some requests ask for a WebSocket.
	Streams  []Site // These lead to ports that pass on any protocol.
}

// Site is the beginning of a URL, with what a probe needs to reach its listener.
type Site struct {
	URL, Way string
	IPv6     bool
}

// Probes returns n pairs of a plain and an odd probe. The first ones have each path on each site
// without anything else, as far as that takes at most three quarters of them.
func (v Values) Probes(r *rand.Rand, n int) (all []Probe) {
	if all = v.streamProbes(r); len(v.Sites) == 0 {
		return all
	}
	for i, at := range r.Perm(max(n, len(v.Sites)*len(v.Paths)))[:n] {
		site, p := v.Sites[at%len(v.Sites)], v.Paths[at/len(v.Sites)%len(v.Paths)]
		plain := "GET " + site.URL + "PATH" + site.Way
		if at >= len(v.Sites)*len(v.Paths) || i >= n*3/4 {
			plain = v.request(r, site)
		}
		all = append(all, withPath(plain, p, false))

		odd := v.request(r, pick(r, v.Sites))
		if p = pick(r, v.Paths); r.IntN(2) == 0 || len(v.Headers) == 0 {
			other := strings.TrimSuffix(pick(r, v.Paths), "/")
			p = pick(r, []string{"/" + p, other + "/.." + p, "/." + p, p + "/x.php", p + "%2fx",
				p + ";a", strings.Replace(p, "a", "%61", 1), strings.ToUpper(p)})
		} else {
			name, value, _ := strings.Cut(pick(r, v.Headers), ": ")
			odd += strings.NewReplacer("N", name, "V", value, "U", strings.ReplaceAll(name, "-", "_")).Replace(
				pick(r, []string{" | N: red | N: V", " | N: V | N: red", " | N: V, red", " | N: ", " | U: V",
					" | N: V,", " | N: red V"}))
		}
		if r.IntN(3) == 0 {
			odd = parameter().ReplaceAllStringFunc(odd, func(p string) string {
				last := len(p) - 1
				return pick(r, []string{strings.ToUpper(p), fmt.Sprintf("%s%%%02x", p[:last], p[last])})
			})
		}
		all = append(all, withPath(odd, p, true))
	}
	return all
}

// streamProbes returns a connection with HTTP and one without for each stream and client.
func (v Values) streamProbes(r *rand.Rand) (all []Probe) {
	const most = 400
	for _, s := range v.Streams {
		for _, from := range append([]netip.Addr{{}}, v.Clients[:min(len(v.Clients), 16)]...) {
			line := "GET " + s.URL + "/" + s.Way
			if from.IsValid() {
				line += " | from " + from.String()
			}
			if !from.IsValid() || from.Is6() == s.IPv6 {
				all = append(all, Probe{Line: line + oneRequest}, Probe{Line: line + " | raw"})
			}
		}
	}
	if len(all) > most {
		r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	}
	return all[:min(len(all), most)]
}

// uriProbes returns a request for each URI on each listener, and others with only the same path.
// Random probes would seldom have both that path and a query.
func (v Values) uriProbes(uris []string) (all []Probe) {
	for _, site := range v.Sites {
		if !strings.Contains(site.URL, "://"+otherHost) {
			continue
		}
		for _, uri := range uris {
			p, _, _ := strings.Cut(uri, "?")
			for _, target := range slices.Compact([]string{uri, p, p + "?a=1"}) {
				all = append(all, Probe{Line: "GET " + site.URL + target + site.Way})
			}
		}
	}
	return all
}

// oneRequest marks the last probe of a connection, which HAProxy may pass on without reading it.
const oneRequest = " | Connection: close"

// otherHost is a name that no configuration has. Each listener has a site with it.
const otherHost = "other.example"

// parameter matches the name of the first parameter of a request, and one letter of its value.
var parameter = draft.Pattern(`PATH\?\w+=\w`)

// withPath returns the probe of a line with a path. A path with several readings makes it odd.
func withPath(line, p string, odd bool) Probe {
	resolved := strings.ReplaceAll(p, "%61", "a")
	directory := strings.HasSuffix(resolved, "/") || strings.HasSuffix(resolved, "/..")
	if resolved = path.Clean(resolved); directory && resolved != "/" {
		resolved += "/"
	}
	probe := Probe{Line: strings.Replace(line, "PATH", p, 1)}
	if odd || resolved != p || strings.ContainsAny(p, `%;\`) || strings.Contains(p, ".php/") {
		probe.Resolved = strings.Replace(line, "PATH", resolved, 1)
	}
	return probe
}

// request returns the line of a random request, with the word PATH for its path.
func (v Values) request(r *rand.Rand, site Site) string {
	line := "GET "
	if r.IntN(4) == 0 {
		line = pick(r, v.Methods) + " "
	}
	if line += site.URL + "PATH"; r.IntN(2) == 0 && len(v.Queries) > 0 {
		line += "?" + pick(r, v.Queries)
	}
	line += site.Way
	if r.IntN(3) == 0 {
		line += " | " + standin.Login
	}
	for range min(r.IntN(4), len(v.Headers)) {
		h := pick(r, v.Headers)
		if name, _, _ := strings.Cut(strings.ToLower(h), " "); !strings.Contains(strings.ToLower(line), name) {
			line += " | " + h
		}
	}
	if strings.HasPrefix(line, "GET") && v.Upgrades && r.IntN(10) == 0 {
		line += " | Connection: Upgrade | Upgrade: websocket | Sec-WebSocket-Key: c2tlaW4tdmVyaWZ5LWtleQ=="
	}
	if len(v.Clients) > 0 && r.IntN(2) == 0 {
		if from := pick(r, v.Clients); from.Is6() == site.IPv6 {
			line += " | from " + from.String()
		}
	}
	if strings.HasPrefix(line, "POST") {
		line += " | Content-Length: 2000"
	}
	return line
}

func pick[T any](r *rand.Rand, all []T) T { return all[r.IntN(len(all))] }

// valuesOf returns the values that a configuration mentions, and some that it does not.
func valuesOf(c *standin.Copy) Values {
	v := Values{
		Paths:    []string{"/", "/other", "/index.php", "/.hidden"},
		Methods:  []string{"POST", "DELETE", "TRACE"},
		Upgrades: true,
		Queries:  append([]string{"a=1", "cookie=a%3D1"}, c.Queries...),
		Headers:  slices.Clone(c.Headers),
		Clients:  append([]netip.Addr{netip.MustParseAddr("198.19.0.1")}, c.Clients...),
	}
	for _, m := range c.Methods {
		if m != "" && m != "CONNECT" && strings.Trim(m, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == "" {
			standin.Add(&v.Methods, m)
		}
	}
	for _, p := range c.Paths {
		p, query, asks := strings.Cut(p, "?")
		if standin.Add(&v.Paths, p); asks {
			v.Queries = append(v.Queries, query)
		}
		if dir := strings.TrimSuffix(p, "/"); path.Ext(dir) == "" {
			for _, near := range []string{cmp.Or(dir, "/"), dir + "/", dir + "/a.txt", dir + "/a.php"} {
				standin.Add(&v.Paths, near)
			}
		}
	}
	for _, a := range c.Clients[:min(len(c.Clients), 8)] {
		v.Headers = append(v.Headers, "X-Forwarded-For: "+a.String(), "X-Real-IP: "+a.String())
	}
	for _, l := range c.Listeners {
		scheme, usual, way, port := "http", uint16(80), "", ""
		if l.TLS {
			scheme, usual = "https", 443
		}
		if l.Address.Port() != usual {
			port = fmt.Sprint(":", l.Address.Port())
		}
		if a := l.Address.Addr().String(); a != "127.0.0.1" {
			way = " | to " + a
		}
		if l.Proxied {
			way += " | proxied"
		}
		if l.OneRequest {
			way += oneRequest
		}
		ipv6 := l.Address.Addr().Is6()
		for _, host := range append(slices.Clone(c.Hosts), otherHost) {
			if l.TCP {
				v.Streams = append(v.Streams, Site{fmt.Sprint("https://", host, ":", l.Address.Port()), way, ipv6})
			} else {
				v.Sites = append(v.Sites, Site{scheme + "://" + host + port, way, ipv6})
			}
		}
		if l.TCP && !l.TLS {
			v.Streams = append(v.Streams, Site{"http://" + otherHost + port, way, ipv6})
		}
	}
	return v
}
