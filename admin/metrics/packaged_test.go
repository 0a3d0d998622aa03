package metrics

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

// asked is an expression with the labels that its result is shown by.
type asked struct {
	where, expr string
	shown       []string
}

var (
	metric   = regexp.MustCompile(`\b(skein_[a-z0-9_]+)(\{[^}]*\})?`)
	matcher  = regexp.MustCompile(`([a-z_]+)\s*(?:=~|!~|!=|=)\s*"`)
	grouping = regexp.MustCompile(`\b(?:by|on|without|ignoring)\s*\(([^)]*)\)`)
	values   = regexp.MustCompile(`^label_values\((.+), ([a-z_]+)\)$`)
	inLegend = regexp.MustCompile(`\{\{\s*(?:\$labels\.)?([a-z_]+)\s*\}\}`)
)

// wrong says which metrics and labels of an expression no node shows.
func (a asked) wrong() (all []string) {
	known := []string{"job", "instance"} // what Prometheus adds
	for _, m := range metric.FindAllStringSubmatch(a.expr, -1) {
		i := slices.IndexFunc(families(), func(f family) bool {
			if f.kind != histogram {
				return f.name == m[1]
			}
			return slices.Contains([]string{f.name + "_bucket", f.name + "_sum", f.name + "_count"}, m[1])
		})
		if i < 0 {
			all = append(all, "there is no "+m[1])
			continue
		}
		own := append([]string{"job", "instance"}, families()[i].labels...)
		if strings.HasSuffix(m[1], "_bucket") {
			own = append(own, "le")
		}
		for _, l := range matcher.FindAllStringSubmatch(m[2], -1) {
			if !slices.Contains(own, l[1]) {
				all = append(all, m[1]+" has no label "+l[1])
			}
		}
		known = append(known, own...)
	}
	wanted := a.shown
	for _, g := range grouping.FindAllStringSubmatch(a.expr, -1) {
		for l := range strings.SplitSeq(g[1], ",") {
			wanted = append(wanted, strings.TrimSpace(l))
		}
	}
	for _, l := range wanted {
		if !slices.Contains(known, l) {
			all = append(all, "nothing has the label "+l)
		}
	}
	return all
}

func labelsIn(text string) (all []string) {
	for _, m := range inLegend.FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

// The dashboard and the alerts of the packages ask for metrics and labels that there are. A renamed one would leave a panel empty, and an alert silent.
func TestPackagedExpressionsFindTheirMetrics(t *testing.T) {
	if w := (asked{expr: `sum by (vip) (rate(skein_frontend_requests_total{backend="b"}[5m])) + skein_nothing`, shown: []string{"peer"}}).wrong(); len(w) != 4 {
		t.Fatalf("the check finds %q", w)
	}
	var all []asked

	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr, LegendFormat string }
		}
		Templating struct {
			List []struct {
				Name  string
				Query any
			}
		}
	}
	read(t, "grafana-dashboard.json", json.Unmarshal, &dashboard)
	for _, p := range dashboard.Panels {
		for _, q := range p.Targets {
			all = append(all, asked{p.Title, q.Expr, labelsIn(q.LegendFormat)})
		}
	}
	for _, v := range dashboard.Templating.List {
		if q, ok := v.Query.(map[string]any); ok {
			text, _ := q["query"].(string)
			m := values.FindStringSubmatch(text)
			if m == nil {
				t.Errorf("variable %s: %q is not understood here", v.Name, text)
				continue
			}
			all = append(all, asked{"variable " + v.Name, m[1], []string{m[2]}})
		}
	}
	panels := len(all)

	var rules struct {
		Groups []struct {
			Rules []struct {
				Alert, Expr string
				Annotations map[string]string
			}
		}
	}
	read(t, "prometheus-rules.yml", yaml.Unmarshal, &rules)
	for _, g := range rules.Groups {
		for _, r := range g.Rules {
			all = append(all, asked{r.Alert, r.Expr, labelsIn(r.Annotations["summary"] + r.Annotations["description"])})
		}
	}

	if panels < 15 || len(all)-panels < 10 {
		t.Errorf("%d expressions in the dashboard and %d alerts: the test does not read them", panels, len(all)-panels)
	}
	for _, a := range all {
		for _, w := range a.wrong() {
			t.Errorf("%s: %s: %s", a.where, a.expr, w)
		}
	}
}

func read(t *testing.T, name string, decode func([]byte, any) error, into any) {
	t.Helper()
	text, err := os.ReadFile("../../packaging/" + name)
	if err != nil {
		t.Fatal(err)
	}
	if err := decode(text, into); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
}
