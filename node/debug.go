package node

import (
	"bytes"
	"context"
	"net/http"

	"github.com/skeinlb/skein/admin/evidence"
	"github.com/skeinlb/skein/admin/metrics"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node/nodefile"
)

// debug gathers what a question to others needs to say of this node and its host, with the secrets of its own file.
func (n *Node) debug(ctx context.Context) (files []document.DebugFile, secrets []string) {
	own, secrets := OwnFile(n.opts.File)
	found := append([]evidence.File{own}, evidence.Process()...)
	tables := append([]string{"netdev skein-vip"}, n.drain.Tables()...)
	if n.witness() {
		tables = nil
	}
	found = append(found, evidence.Host(ctx, tables...)...)
	found = append(found, evidence.File{Name: "metrics.txt", Text: evidence.Cut(n.metricsText(ctx), false)})
	if n.opts.RecentLog != nil {
		found = append(found, evidence.File{Name: "log.txt", Text: evidence.Cut(n.opts.RecentLog(), true)})
	}
	for _, f := range found {
		one := document.DebugFile{Name: f.Name, Text: f.Text}
		if f.Err != nil {
			one.Error = f.Err.Error()
		}
		files = append(files, one)
	}
	return files, secrets
}

// OwnFile is a host's own file without its secrets, which are returned beside it.
func OwnFile(path string) (f evidence.File, secrets []string) {
	f.Name = "node.hcl"
	text, err := nodefile.Text(path)
	if err == nil {
		f.Text, secrets, err = config.Withhold(text)
	}
	f.Err = err
	return f, secrets
}

// metricsText is what Prometheus would be told now.
func (n *Node) metricsText(ctx context.Context) []byte {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "/metrics", nil)
	if err != nil {
		return []byte(err.Error())
	}
	w := page{head: http.Header{}}
	metrics.Handler(n.metricsSources()).ServeHTTP(&w, r)
	return w.body.Bytes()
}

// page is an answer that stays here. It keeps only what evidence.Cut needs of it.
type page struct {
	head http.Header
	body bytes.Buffer
}

func (p *page) Header() http.Header { return p.head }
func (p *page) WriteHeader(int)     {}

func (p *page) Write(b []byte) (int, error) {
	if p.body.Len() <= evidence.MaxFile {
		p.body.Write(b)
	}
	return len(b), nil
}
