package acme

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/libdns/libdns"
)

// hetzner changes zones by the Hetzner Cloud API. Its module for libdns would bring the client of
// the whole cloud for these three requests.
type hetzner struct{ url, token string }

func (h hetzner) add(ctx context.Context, r record) error {
	err := h.change(ctx, "add_records", r)
	if err != nil && h.has(ctx, r) { // A former leader has added them.
		return nil
	}
	return err
}

func (h hetzner) remove(ctx context.Context, r record) error {
	return h.change(ctx, "remove_records", r)
}

type hetznerRecord struct {
	Value string `json:"value"`
}

func (h hetzner) rrset(r record) string {
	zone, name := strings.TrimSuffix(r.zone, "."), libdns.RelativeName(r.name, r.zone)
	return h.url + "/zones/" + url.PathEscape(zone) + "/rrsets/" + url.PathEscape(name) + "/TXT"
}

func (h hetzner) has(ctx context.Context, r record) bool {
	var answer struct {
		RRSet struct{ Records []hetznerRecord }
	}
	if callJSON(ctx, http.MethodGet, h.rrset(r), h.token, nil, &answer) != nil {
		return false
	}
	var texts []string
	for _, one := range answer.RRSet.Records {
		texts = append(texts, strings.Trim(one.Value, `"`))
	}
	return contains(texts, r.texts)
}

// change starts an action on the records, and waits for its end. It sends no TTL, which would have
// to equal that of records that are there already.
func (h hetzner) change(ctx context.Context, action string, r record) error {
	var records []hetznerRecord
	for _, text := range r.texts {
		records = append(records, hetznerRecord{strconv.Quote(text)})
	}
	var answer struct {
		Action struct {
			ID     int64
			Status string
			Error  struct{ Message string }
		}
	}
	err := callJSON(ctx, http.MethodPost, h.rrset(r)+"/actions/"+action, h.token, map[string]any{"records": records}, &answer)
	for err == nil && answer.Action.Status == "running" {
		if err = pause(ctx); err == nil {
			err = callJSON(ctx, http.MethodGet, fmt.Sprint(h.url, "/actions/", answer.Action.ID), h.token, nil, &answer)
		}
	}
	if err == nil && answer.Action.Status != "success" {
		return fmt.Errorf("%s has ended with %q: %s", action, answer.Action.Status, answer.Action.Error.Message)
	}
	return err
}
