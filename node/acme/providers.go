package acme

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/libdns/cloudflare"
	"github.com/libdns/gandi"
	"github.com/libdns/libdns"
	"github.com/libdns/porkbun"
	"github.com/libdns/rfc2136"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/outgoing"
)

// record is some texts of the TXT records of one name.
type record struct {
	zone, name string // in lower case, with the final dot
	texts      []string
}

// provider changes the records of zones.
type provider interface {
	add(context.Context, record) error
	remove(context.Context, record) error
}

// ScriptRunner runs a script of node.hcl. failed is the outcome of a script that has failed, and err
// is why it could not be started.
type ScriptRunner func(ctx context.Context, name string, env []string) (failed string, err error)

func providerOf(c *config.DNS, scripts ScriptRunner) (provider, error) {
	switch c.Provider {
	case "cloudflare":
		return library{api: &cloudflare.Provider{APIToken: c.Token}, ttl: textTTL}, nil
	case "gandi": // It refuses a TTL below 300 s.
		return library{api: &gandi.Provider{BearerToken: c.Token}, ttl: 5 * time.Minute, quotes: true}, nil
	case "porkbun":
		return library{api: &porkbun.Provider{APIKey: c.Token, APISecretKey: c.Key}, ttl: textTTL}, nil
	case "rfc2136": // Servers sign their answers with these names in lower case (RFC 8945, 4.3.3).
		name, algorithm := strings.ToLower(c.KeyName), strings.ToLower(c.KeyAlgorithm)
		return library{api: &rfc2136.Provider{Server: c.Server, KeyName: name, KeyAlg: algorithm, Key: c.Key}, ttl: textTTL}, nil
	case "hetzner":
		return hetzner{url: "https://api.hetzner.cloud/v1", token: c.Token}, nil
	case "webhook":
		return hook(func(ctx context.Context, action string, r record, text string) error {
			to, err := url.JoinPath(c.URL, action)
			if err != nil {
				return errors.New("the URL of the webhook is not valid")
			}
			return callJSON(ctx, http.MethodPost, to, c.Token, map[string]string{"fqdn": r.name, "value": text}, nil)
		}), nil
	case "script":
		if scripts == nil {
			return nil, errors.New(`dns "script" needs a node.hcl: use dns "webhook" with skein run`)
		}
		return hook(func(ctx context.Context, action string, r record, text string) error {
			env := []string{"SKEIN_ACTION=" + action, "SKEIN_ZONE=" + r.zone, "SKEIN_RECORD=" + r.name, "SKEIN_TEXT=" + text}
			failed, err := scripts(ctx, c.Script, env)
			if failed != "" {
				return fmt.Errorf("script %q: %s", c.Script, failed)
			}
			return err
		}), nil
	}
	return nil, fmt.Errorf("this version of skein does not support the DNS provider %q", c.Provider)
}

// hook passes each text to a program of the operator. The actions are those of lego's providers
// "exec" and "httpreq", so that programs for them work unchanged.
type hook func(ctx context.Context, action string, r record, text string) error

func (h hook) add(ctx context.Context, r record) error    { return h.each(ctx, "present", r) }
func (h hook) remove(ctx context.Context, r record) error { return h.each(ctx, "cleanup", r) }

func (h hook) each(ctx context.Context, action string, r record) error {
	for _, text := range r.texts {
		if err := h(ctx, action, r, text); err != nil {
			return err
		}
	}
	return nil
}

// library is a provider of libdns.
type library struct {
	api interface {
		libdns.RecordGetter
		libdns.RecordAppender
		libdns.RecordDeleter
	}
	ttl    time.Duration
	quotes bool // Of a name with several texts, it deletes only those that are given in quotes.
}

func (l library) records(r record, texts ...string) (all []libdns.Record) {
	for _, text := range texts {
		all = append(all, libdns.TXT{Name: libdns.RelativeName(r.name, r.zone), Text: text, TTL: l.ttl})
	}
	return all
}

func (l library) add(ctx context.Context, r record) error {
	return untilDone(ctx, func() error {
		for _, one := range l.records(r, r.texts...) {
			if _, err := l.api.AppendRecords(ctx, r.zone, []libdns.Record{one}); err != nil && !l.has(ctx, r.zone, one.RR()) {
				return err
			}
		}
		return nil
	})
}

// has reports whether the zone has a record already, which a former leader may have added.
func (l library) has(ctx context.Context, zone string, want libdns.RR) bool {
	all, _ := l.api.GetRecords(ctx, zone)
	return slices.ContainsFunc(all, func(r libdns.Record) bool {
		got := r.RR()
		return got.Type == want.Type && strings.EqualFold(got.Name, want.Name) && strings.Trim(got.Data, `"`) == want.Data
	})
}

func (l library) remove(ctx context.Context, r record) error {
	return untilDone(ctx, func() error {
		if !l.quotes {
			_, err := l.api.DeleteRecords(ctx, r.zone, l.records(r, r.texts...))
			return err
		}
		for _, text := range r.texts {
			if _, err := l.api.DeleteRecords(ctx, r.zone, l.records(r, strconv.Quote(text))); err == nil {
				continue
			}
			if _, err := l.api.DeleteRecords(ctx, r.zone, l.records(r, text)); err != nil {
				return err
			}
		}
		return nil
	})
}

// untilDone waits for f no longer than ctx lasts, because some providers ignore their context.
func untilDone(ctx context.Context, f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// callJSON sends in, and decodes an answer of 2xx into out. Either may be nil.
func callJSON(ctx context.Context, method, address, token string, in, out any) error {
	var body []byte
	if in != nil {
		body, _ = json.Marshal(in) // Callers pass strings and numbers.
	}
	req, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return errors.New("the URL is not valid")
	}
	req.Header.Set("Content-Type", "application/json")
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := outgoing.New(outgoing.Options{NoReuse: true}).Do(req)
	if err != nil {
		return fmt.Errorf("%s: %w", req.URL.Host, errors.Unwrap(err)) // The URL may be a secret.
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	switch {
	case resp.StatusCode/100 != 2:
		if wait := outgoing.Refusal(resp).RetryAfter; wait > 0 {
			notBefore(ctx).Store(time.Now().Add(wait).Unix())
		}
		words := strings.Join(strings.Fields(string(answer[:min(len(answer), 300)])), " ")
		return fmt.Errorf("%s responds with %s: %s", req.URL.Host, resp.Status, words)
	case err != nil || out == nil:
		return err
	}
	return json.Unmarshal(answer, out)
}
