package config

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math"
	"net/url"
	"strconv"
	"strings"
)

// Traces says where spans of requests go, by OTLP over HTTP. A nil *Traces is none.
type Traces struct {
	URL     string  // whole, with its path
	Sample  float64 // the share of traces that are sent, of those that begin here: 0..1
	Headers []Header
	Pos     Pos
}

// usualSample is a hundredth: enough to see where time goes, and little beside the requests themselves.
const usualSample = 0.01

// traces reads the block that asks for traces.
func (p *parser) traces(b *body) {
	t := &Traces{Sample: usualSample, Pos: p.pos(b.header)}
	if e := b.attr("url"); e == nil {
		p.errorf(b.header, `write url = "http://127.0.0.1:4318", where an OpenTelemetry collector listens`, "%s have no url", b.what)
	} else if v, ok := p.str(e, `"url"`); ok {
		t.URL = p.collector(text{v, e.Range()})
	}
	if e := b.attr("sample"); e != nil {
		if v, ok := p.str(e, `"sample"`); ok {
			t.Sample = p.share(text{v, e.Range()})
		}
	}
	if e := b.attr("headers"); e != nil {
		t.Headers = p.headers(p.strMap(e, `"headers"`), "traces")
	}
	b.done()
	p.config.Traces = t
}

// collector reads where spans are sent.
func (p *parser) collector(t text) string {
	u, err := url.Parse(tidy(t.string))
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		p.errorf(t.rng, `write the whole URL, as in "http://127.0.0.1:4318"`, "%q is not the address of a collector", t.string)
		return ""
	case u.User != nil:
		p.errorf(t.rng, `write headers = { Authorization = "Basic ..." }`, "the URL cannot contain a name and a password")
		return ""
	case u.Port() == "4317":
		p.warnf(t.rng, "use port 4318, which is for HTTP", "port 4317 of a collector is usually for gRPC, which skein does not support")
	}
	u.Path, u.Fragment = cmp.Or(strings.TrimSuffix(u.Path, "/"), "/v1/traces"), ""
	return u.String()
}

// share reads a percentage.
func (p *parser) share(t text) float64 {
	v := tidy(t.string)
	number, percent := strings.CutSuffix(v, "%")
	f, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	switch {
	case err != nil || math.IsNaN(f):
		p.errorf(t.rng, `write it as "1%" or "0.1%"`, "%q is not a share of requests", t.string)
	case !percent:
		p.errorf(t.rng, fmt.Sprintf("for that share, write %q", v+"%"), "%q is not a share of requests: it has no %%", t.string)
	case f < 0 || f > 100:
		p.errorf(t.rng, "", "a share is from 0%% to 100%%, not %s", v)
	default:
		return f / 100
	}
	return 0
}

// describeTraces shows no values of headers: they open doors.
func describeTraces(t *Traces) object {
	sample := strconv.FormatFloat(t.Sample*100, 'g', 6, 64) + "%"
	return object{"traces", sample + " to " + t.URL, []attribute{{"url", t.URL}, {"sample", sample}, {"headers", describeSecrets(t.Headers)}}}
}

// describeSecrets shows that values have changed, and not what they are.
func describeSecrets(headers []Header) string {
	var all []string
	for _, h := range headers {
		all = append(all, fmt.Sprintf("%s (%08x)", h.Name, crc32.ChecksumIEEE([]byte(h.Value))))
	}
	return strings.Join(all, ", ")
}
