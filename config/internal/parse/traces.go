package parse

import (
	"cmp"
	"fmt"
	"math"
	"net/url"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// usualSample is a hundredth: enough to see where time goes, and little beside the requests themselves.
const usualSample = 0.01

// traces reads the block that asks for traces.
func (p *Parser) traces(b *syntax.Body) {
	t := &config.Traces{Sample: usualSample, Pos: p.Pos(b.Header)}
	if e := b.Attr("url"); e == nil {
		p.Errorf(b.Header, `write url = "http://127.0.0.1:4318", where an OpenTelemetry collector listens`, "%s have no url", b.What)
	} else if v, ok := p.Str(e, `"url"`); ok {
		t.URL = p.collector(syntax.Text{Value: v, Range: e.Range()})
	}
	if e := b.Attr("sample"); e != nil {
		if v, ok := p.Str(e, `"sample"`); ok {
			t.Sample = p.share(syntax.Text{Value: v, Range: e.Range()})
		}
	}
	if e := b.Attr("headers"); e != nil {
		t.Headers = p.headers(p.StrMap(e, `"headers"`), "traces")
	}
	b.Done()
	p.Config.Traces = t
}

// collector reads where spans are sent.
func (p *Parser) collector(t syntax.Text) string {
	u, err := url.Parse(config.Tidy(t.Value))
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		p.Errorf(t.Range, `write the whole URL, as in "http://127.0.0.1:4318"`, "%q is not the address of a collector", t.Value)
		return ""
	case u.User != nil:
		p.Errorf(t.Range, `write headers = { Authorization = "Basic ..." }`, "the URL cannot contain a name and a password")
		return ""
	case u.Port() == "4317":
		p.Warnf(t.Range, "use port 4318, which is for HTTP", "port 4317 of a collector is usually for gRPC, which skein does not support")
	}
	u.Path, u.Fragment = cmp.Or(strings.TrimSuffix(u.Path, "/"), "/v1/traces"), ""
	return u.String()
}

// share reads a percentage.
func (p *Parser) share(t syntax.Text) float64 {
	v := config.Tidy(t.Value)
	number, percent := strings.CutSuffix(v, "%")
	f, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	switch {
	case err != nil || math.IsNaN(f):
		p.Errorf(t.Range, `write it as "1%" or "0.1%"`, "%q is not a percentage of requests", t.Value)
	case !percent:
		p.Errorf(t.Range, fmt.Sprintf("for that share, write %q", v+"%"), "%q is not a percentage of requests: it has no %%", t.Value)
	case f < 0 || f > 100:
		p.Errorf(t.Range, "", "a percentage must be from 0%% to 100%%, not %s", v)
	default:
		return f / 100
	}
	return 0
}
