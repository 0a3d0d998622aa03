package traffic

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/conceal"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/peers"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/redact"
)

// Bounds of what a node gives.
const (
	maxDebug     = 9 << 20 // as JSON it is a third more, and other nodes read no more than 16 MiB
	debugTimeout = 20 * time.Second
)

func (s *Handlers) GetNodeDebug(w http.ResponseWriter, r *http.Request) error {
	return handler.Answer(w, s.debug(r.Context()))
}

// GetDebug is getNodeDebug of any node.
func (s *Handlers) GetDebug(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("node")
	if name == s.opts.Self {
		return s.GetNodeDebug(w, r)
	}
	if _, ok := s.opts.Views.Get().Node(name); !ok {
		return document.Errorf(document.CodeNotFound, "`skein node list` shows all", "there is no node %q", name)
	}
	wait := s.peers.Patience(name, debugTimeout)
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	var d document.NodeDebug
	if err := s.peers.Ask(ctx, name, "/v1/node/debug", &d); err != nil {
		return document.Errorf(document.CodeConflict, "", "%s: %s", name, peers.UnreachableWithin(err, wait))
	}
	return handler.Answer(w, d)
}

func (s *Handlers) debug(ctx context.Context) document.NodeDebug {
	ctx, cancel := context.WithTimeout(ctx, debugTimeout)
	defer cancel()
	v := s.opts.Views.Get()
	d := document.NodeDebug{Node: s.opts.Self, Files: []document.DebugFile{}}
	text := document.DebugFile{Name: "cluster/configuration.hcl"}
	fit, secrets, err := config.Withhold(v.Revision.Text)
	if text.Text = fit; err != nil {
		text.Error = "left out: " + err.Error()
	}
	history, events := s.opts.History(v), s.events()
	secrets = slices.Concat(secrets, s.concealer.StoredSecrets(v), conceal.SecretKeys(v))
	d.Files = append(d.Files, text,
		jsonFile("cluster/status.json", s.peers.Status(ctx)),
		jsonFile("cluster/history.json", history),
		jsonFile("cluster/events.json", events),
		jsonFile("report.json", peers.NormalizeReport(s.opts.Report())),
	)
	if s.opts.Debug != nil {
		files, more := s.opts.Debug(ctx)
		d.Files, secrets = append(d.Files, files...), append(secrets, more...)
	}
	for _, c := range v.Revisions {
		if len(c.Text) > conceal.MaxFormer {
			continue
		}
		if _, more, err := config.Withhold(c.Text); err == nil {
			secrets = append(secrets, more...)
		}
	}
	for i := range d.Files { // Searching tens of megabytes would outlast debugTimeout.
		leaveOutBeyond(&d.Files[i], maxDebug)
	}
	withhold(d.Files, secrets)
	room := maxDebug
	for i := range d.Files {
		leaveOutBeyond(&d.Files[i], room)
		room -= len(d.Files[i].Text)
	}
	return d
}

// leaveOutBeyond drops the text of f if it has more than room bytes.
func leaveOutBeyond(f *document.DebugFile, room int) {
	if len(f.Text) > room {
		f.Text, f.Error = nil, "left out, because the file would be too large"
	}
}

func jsonFile(name string, doc any) document.DebugFile {
	b, err := json.MarshalIndent(doc, "", "  ")
	if err != nil {
		return document.DebugFile{Name: name, Error: err.Error()}
	}
	return document.DebugFile{Name: name, Text: b}
}

// withhold looks in all texts for secrets that are known, and for credentials by their form.
func withhold(files []document.DebugFile, secrets []string) {
	var pairs []string
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Or(cmp.Compare(len(b), len(a)), strings.Compare(a, b)) }) // one may be a part of another
	for _, secret := range slices.Compact(secrets) {
		if !conceal.Striking(secret) {
			continue
		}
		pairs = append(pairs, secret, config.Withheld)
		if b, err := json.Marshal(secret); err == nil && string(b[1:len(b)-1]) != secret {
			pairs = append(pairs, string(b[1:len(b)-1]), config.Withheld)
		}
	}
	in := strings.NewReplacer(pairs...)
	for i := range files {
		f := &files[i]
		if f.Error = redact.Text(in.Replace(f.Error)); !strings.HasSuffix(f.Name, ".gz") { // a heap has no texts in it
			f.Text = []byte(redact.Text(in.Replace(string(f.Text))))
		}
	}
}

func (s *Handlers) events() document.Events {
	return document.Events{AsOf: s.peers.AsOf(), Events: append([]document.Event{}, s.opts.Journal().All()...)}
}
