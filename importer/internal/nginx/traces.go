package nginx

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// traces makes the block of where nginx's module for OpenTelemetry sends spans.
func (r *reader) traces(block directive) {
	for _, e := range every(block, "otel_exporter") {
		to := strings.TrimSuffix(e.last("endpoint").arg(1), "/")
		if to == "" {
			continue
		}
		scheme, host, whole := strings.Cut(to, "://")
		if !whole {
			scheme, host = "http", to
		}
		if name, grpc := strings.CutSuffix(host, ":4317"); grpc {
			host = name + ":4318"
		}
		b := &draft.Block{Kind: "traces", Above: e.above}
		b.Set("url", draft.Quote(scheme+"://"+host))
		on := every(block, "otel_trace")
		everywhere := len(block.all("otel_trace")) > 0 || !slices.ContainsFunc(block.all("server"), func(s directive) bool { return len(s.all("otel_trace")) == 0 })
		if everywhere && !slices.ContainsFunc(on, func(d directive) bool { return d.arg(1) != "on" }) {
			b.Set("sample", `"100%"`)
		} else if len(on) > 0 {
			r.note(on[0], draft.Decide, "skein traces a fixed share of all requests", "write `sample` in the `traces` block")
		}
		for _, d := range slices.Concat(e.all("header"), e.all("trusted_certificate")) {
			d.words = d.words[:min(len(d.words), 2)] // The value of a header may be a secret.
			r.unconverted(d)
		}
		r.draft.Parts = append(r.draft.Parts, b)
		r.note(e, draft.Changed, "spans are sent by HTTP, not by gRPC", "a collector receives them on port 4318, with its `otlp` receiver for `http`")
		return
	}
}
