package decision

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/state"
)

// RunTestsOf runs the test blocks of the configuration in v, with its runtime changes.
// Tests that pass need only their own sites compiled. A failure may stem from a site that does not
// compile, which only the whole plan can say.
func RunTestsOf(v *state.View) config.Diagnostics {
	if len(v.Config.Tests) == 0 {
		return nil
	}
	set := RuntimeOf(v)
	if p, err := set.CompileAssuming(v.Config, assumeNothing); err == nil {
		if found := runTests(p, set); !found.HasErrors() {
			return found
		}
	}
	return RunTests(v.Config, set)
}

func assumeNothing(*config.Cond) func(holds, unsure bool) bool {
	return func(holds, _ bool) bool { return holds }
}

// RunTests runs the test blocks of c. It returns an error for each that fails, and a warning for
// each whose result is doubtful, or depends on what only a serving node has.
func RunTests(c *config.Config, set Runtime) config.Diagnostics {
	if len(c.Tests) == 0 {
		return nil
	}
	p, err := set.Compile(c)
	if err != nil {
		return config.Diagnostics{c.Tests[0].Finding(config.Error, "the tests cannot run: "+err.Error(), "")}
	}
	return runTests(p, set)
}

func runTests(p *plan.Plan, set Runtime) (found config.Diagnostics) {
	c := p.Config
	for _, t := range c.Tests {
		var headers []string
		for _, h := range t.Headers {
			headers = append(headers, h.Name+": "+h.Value)
		}
		client := DefaultClient
		if t.Client.IsValid() {
			client = t.Client.String()
		}
		r, bad := NewRequest(t.URL, t.Method, client, t.Frontend, headers)
		if bad != nil {
			found = append(found, t.Finding(config.Error, bad.Message, bad.Hint))
			continue
		}
		r.Runtime = set
		d, err := decide(p, r, false)
		if err != nil || d.unmet(&t.Expect, r) != "" {
			if frontend := passesElsewhere(p, r, t); frontend != "" {
				summary := fmt.Sprintf("test %q passes only at frontend %q, to which its URL does not lead", t.Name, frontend)
				found = append(found, t.Finding(config.Warning, summary, "correct its url, its frontend or what it expects"))
				continue
			}
		}
		if err != nil {
			found = append(found, t.Finding(config.Error, fmt.Sprintf("test %q fails: %v", t.Name, err), ""))
			continue
		}
		switch wrong := d.unmet(&t.Expect, r); {
		case len(d.Unknown) > 0:
			summary := fmt.Sprintf("test %q is skipped: route %q compares with a secret", t.Name, d.Unknown[0])
			found = append(found, t.Finding(config.Warning, summary, ""))
		case wrong != "" && d.UnknownCountry && (t.Expect.Location != "" || routesByCountry(c, d.Frontend)):
			summary := fmt.Sprintf("test %q is skipped: this host lacks the GeoIP database", t.Name)
			found = append(found, t.Finding(config.Warning, summary, ""))
		case wrong != "":
			found = append(found, t.Finding(config.Error, fmt.Sprintf("test %q fails: %s", t.Name, wrong), d.takenBy()))
		case slices.Contains(d.Split, t.Expect.Backend+" 0"):
			// A release is switched by its weights, which a test must not block.
			summary := fmt.Sprintf("test %q expects backend %q, which has the weight 0 in the split", t.Name, t.Expect.Backend)
			found = append(found, t.Finding(config.Warning, summary, "new clients do not get there; expect another backend, or only the route"))
		}
	}
	return found
}

// passesElsewhere returns the frontend that a test names, or else the first one on its port, if the
// test passes there. Files have such tests, and an error would keep them from being loaded.
func passesElsewhere(p *plan.Plan, r *Request, t *config.Test) string {
	port, err := portOf(r.URL)
	if err != nil {
		return ""
	}
	onPort := listening(p.Config, r, port, anyAddress)
	if _, err := netip.ParseAddr(r.URL.Hostname()); err == nil && len(reachable(p.Config, r, port)) == 1 {
		onPort = nil // The address leaves no doubt.
	}
	for _, f := range p.Config.Frontends {
		if f.Mode == config.HTTP && f.Name == r.Frontend || len(onPort) > 0 && f == onPort[0] {
			if d, err := decideAt(p, f, port, r, false); err == nil && d.unmet(&t.Expect, r) == "" {
				return f.Name
			}
		}
	}
	return ""
}

// status returns what r gets: 0 without a response, and 200 from a server. A request that has
// credentials is taken to pass its login.
func (d *Decision) status(r *Request) int {
	switch {
	case d.Drop != "":
		return 0
	case d.NeedsCertificate:
		return http.StatusForbidden
	case d.login() != "none" && r.Header.Get("Authorization")+r.Header.Get("Cookie") == "":
		return http.StatusUnauthorized
	}
	return cmp.Or(d.Status, http.StatusOK)
}

func (d *Decision) login() string { return cmp.Or(d.Auth, "none") }

// unmet describes the first expectation that d does not meet, or returns "".
func (d *Decision) unmet(x *config.Expectation, r *Request) string {
	status := d.status(r)
	gets := fmt.Sprint("gets ", status)
	if status == 0 {
		gets = "gets no response"
	} else if status == http.StatusOK && d.Status == 0 {
		gets = "reaches a server"
	}
	// A test that expects the refusal of a barred file states that this file exists.
	barred := slices.IndexFunc(d.Files, func(f BarredFile) bool {
		return x.Status == 0 || f.Status == x.Status || f.Auth != "" && x.Status == http.StatusUnauthorized
	})
	refused := status == 0 || status >= 400
	backends := d.Split
	if d.Backend != "" {
		backends = []string{d.Backend}
	}
	isExpected := func(b string) bool { return b == x.Backend || strings.HasPrefix(b, x.Backend+" ") }
	switch {
	case x.Status != 0 && x.Status != status && (refused || barred < 0):
		return fmt.Sprintf("the request %s, not %d", gets, x.Status)
	case x.Refused != nil && *x.Refused && !refused && barred < 0:
		return fmt.Sprintf("the request %s, and is not refused", gets)
	case x.Refused != nil && !*x.Refused && refused:
		return fmt.Sprintf("the request %s, and is not served", gets)
	case x.Auth != "" && x.Auth != d.login() && !slices.Contains(d.AlsoAuth, x.Auth):
		return fmt.Sprintf("the request has auth = %q, not %q", d.login(), x.Auth)
	case x.Route != "" && x.Route != d.Route:
		return fmt.Sprintf("the request does not take route %q", x.Route)
	case x.Backend != "" && len(backends) == 0:
		return fmt.Sprintf("the request %s, and does not go to backend %q", gets, x.Backend)
	case x.Backend != "" && !slices.ContainsFunc(backends, isExpected):
		return fmt.Sprintf("the request goes to backend %q, not %q", strings.Join(backends, ", "), x.Backend)
	case x.Location != "" && x.Location != d.Location:
		return fmt.Sprintf("the request %s with the location %q, not %q", gets, d.Location, x.Location)
	}
	return ""
}

// takenBy names what has decided on the request.
func (d *Decision) takenBy() string {
	switch {
	case d.Denied:
		return fmt.Sprintf("allow or deny of frontend %q refuses the client", d.Frontend)
	case d.Route != "":
		return fmt.Sprintf("route %q, %s, takes it", d.Route, Place(d.File, d.Line))
	}
	return fmt.Sprintf("no route of frontend %q takes it; `skein route test` shows why", d.Frontend)
}

// TestBlock returns a test block which states that r gets d.
func (d *Decision) TestBlock(name string, r *Request) string {
	var b strings.Builder
	set := func(word, value, usual string) {
		if value != usual {
			fmt.Fprintf(&b, "%s = %s\n", word, quoted(value))
		}
	}
	fmt.Fprintf(&b, "test %s {\n", quoted(name))
	set("url", r.URL.String(), "")
	set("method", r.Method, http.MethodGet)
	set("client", r.Client.String(), DefaultClient)
	set("frontend", r.Frontend, "")
	var headers []string
	for name := range r.Header {
		headers = append(headers, quoted(name)+" = "+quoted(r.Header.Get(name)))
	}
	if len(headers) > 0 {
		slices.Sort(headers)
		fmt.Fprintf(&b, "headers = { %s }\n", strings.Join(headers, ", "))
	}
	b.WriteString("expect {\n")
	if status := d.status(r); status == 0 {
		b.WriteString("refused = true\n")
	} else {
		fmt.Fprintf(&b, "status = %d\n", status)
	}
	set("auth", d.login(), "none")
	set("backend", d.Backend, "")
	set("location", d.Location, "")
	b.WriteString("}\n}\n")
	return b.String()
}

// quoted returns text as a string of the configuration language, in which nothing is a variable.
func quoted(text string) string {
	return strings.NewReplacer("${", "$${", "%{", "%%{").Replace(fmt.Sprintf("%q", text))
}
