package provider

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/proto/outgoing"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/host"
)

const (
	callTimeout = 10 * time.Second
	// An action is polled at this interval, for at most actionTimeout.
	actionEvery, actionTimeout = 500 * time.Millisecond, time.Minute
	maxResponse                = 1 << 20
	maxPages                   = 100 // Each has 50 floating IPs.
)

// hetzner moves a floating IP of Hetzner Cloud (https://docs.hetzner.cloud/reference/cloud).
type hetzner struct {
	target
	api, metadata *http.Client

	server, id int64 // They identify this host and the floating IP, and are zero until known.
}

func newHetzner(t target) *hetzner {
	// An idle connection may be dead just when the address has to move.
	o := outgoing.Options{Timeout: callTimeout, NoReuse: true}
	h := &hetzner{target: t, api: outgoing.New(o)}
	o.Direct = true // No proxy has this host's metadata.
	h.metadata = outgoing.New(o)
	return h
}

type floatingIP struct {
	ID      int64  `json:"id"`
	IP      string `json:"ip"` // For IPv6 it is a /64.
	Server  int64  `json:"server"`
	Blocked bool   `json:"blocked"`
}

func (f floatingIP) has(a netip.Addr) bool {
	network, err := netip.ParsePrefix(f.IP)
	return f.IP == a.String() || err == nil && network.Contains(a)
}

type action struct {
	ID     int64     `json:"id"`
	Status string    `json:"status"`
	Error  *apiError `json:"error"`
}

type apiError struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	status  outgoing.StatusError
}

func (e *apiError) Error() string {
	text := host.Plain(e.Code + ": " + e.Message)
	return "Hetzner responds " + strings.ToValidUTF8(text[:min(len(text), 200)], "")
}

func (e *apiError) Unwrap() error { return e.status }

func (e *apiError) Is(target error) bool {
	refused := e.status.Code == http.StatusUnauthorized || e.status.Code == http.StatusForbidden
	return target == errRefused && refused || target == errBusy && e.Code == "locked"
}

func (h *hetzner) Owner(ctx context.Context) (mine bool, owner string, err error) {
	if err := h.identify(ctx); err != nil {
		return false, "", err
	}
	var got struct {
		IP floatingIP `json:"floating_ip"`
	}
	err = h.call(ctx, http.MethodGet, fmt.Sprint("/floating_ips/", h.id), nil, &got)
	switch {
	case err != nil:
		return false, "", err
	case !got.IP.has(h.address):
		h.id = 0
		return false, "", errors.New("the response of Hetzner does not have the floating IP")
	case got.IP.Blocked:
		return false, "", errors.New("the floating IP is blocked at Hetzner")
	case got.IP.Server == 0:
		return false, "no server", nil
	case got.IP.Server != h.server:
		return false, fmt.Sprint("server ", got.IP.Server), nil
	}
	return true, "", nil
}

func (h *hetzner) Take(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, actionTimeout, fmt.Errorf("the reassignment at Hetzner did not finish within %v", actionTimeout))
	defer cancel()
	var got struct {
		Action action `json:"action"`
	}
	err := h.call(ctx, http.MethodPost, fmt.Sprintf("/floating_ips/%d/actions/assign", h.id), map[string]int64{"server": h.server}, &got)
	for pause := actionEvery; err == nil && got.Action.Status == "running"; pause = min(pause+actionEvery, soon) {
		if !watch.Next(ctx, time.After(pause)) {
			return context.Cause(ctx)
		}
		err = h.call(ctx, http.MethodGet, fmt.Sprint("/actions/", got.Action.ID), nil, &got)
	}
	if err == nil && got.Action.Status != "success" {
		return cmp.Or(got.Action.Error, &apiError{Code: got.Action.Status, Message: "the reassignment failed"})
	}
	return err
}

// Test sends an update that changes nothing, because a token may be allowed only to read.
func (h *hetzner) Test(ctx context.Context) error {
	if err := h.identify(ctx); err != nil {
		return err
	}
	return h.call(ctx, http.MethodPut, fmt.Sprint("/floating_ips/", h.id), struct{}{}, new(struct{}))
}

// identify finds the IDs of this host and of the floating IP.
func (h *hetzner) identify(ctx context.Context) error {
	if h.server == 0 {
		status, body, err := fetch(ctx, h.metadata, http.MethodGet, strings.TrimSuffix(h.provider.MetadataURL, "/")+"/instance-id", nil, "")
		if err != nil {
			return fmt.Errorf("ask for this server's ID: %w", err)
		}
		id, err := strconv.ParseInt(string(bytes.TrimSpace(body)), 10, 64)
		if err != nil || status.Code != http.StatusOK || id <= 0 {
			return fmt.Errorf("%w: the metadata service responds with status %d and no ID; is this a server of Hetzner Cloud?", errRefused, status.Code)
		}
		h.server = id
	}
	for page := 1; h.id == 0; page++ {
		var got struct {
			IPs  []floatingIP `json:"floating_ips"`
			Meta struct {
				Pagination struct {
					Next int `json:"next_page"`
				} `json:"pagination"`
			} `json:"meta"`
		}
		if err := h.call(ctx, http.MethodGet, fmt.Sprint("/floating_ips?per_page=50&page=", page), nil, &got); err != nil {
			return err
		}
		for _, f := range got.IPs {
			if f.has(h.address) {
				h.id = f.ID
			}
		}
		if h.id == 0 && (got.Meta.Pagination.Next == 0 || page == maxPages) {
			return fmt.Errorf("%w: the project of the token has no floating IP %v", errRefused, h.address)
		}
	}
	return nil
}

// call sends one request to the API, and decodes the response into result.
func (h *hetzner) call(ctx context.Context, method, path string, request, result any) error {
	var sent []byte
	if request != nil {
		sent, _ = json.Marshal(request) // Its types cannot fail.
	}
	status, body, err := fetch(ctx, h.api, method, strings.TrimSuffix(h.provider.URL, "/")+path, sent, h.provider.Token)
	if err != nil {
		return err
	}
	if status.Code/100 == 2 {
		if err := json.Unmarshal(body, result); err != nil {
			return fmt.Errorf("read the response of Hetzner: %w", err)
		}
		return nil
	}
	if status.Code == http.StatusNotFound {
		h.id = 0 // The floating IP may have been made anew.
	}
	failed := struct {
		Error apiError `json:"error"`
	}{apiError{Code: strconv.Itoa(status.Code), Message: http.StatusText(status.Code), status: status}}
	_ = json.Unmarshal(body, &failed) // A gateway's page has only the status.
	return &failed.Error
}

func fetch(ctx context.Context, c *http.Client, method, url string, sent []byte, token string) (status outgoing.StatusError, body []byte, err error) {
	q, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(sent))
	if err != nil {
		return status, nil, err
	}
	q.Header.Set("User-Agent", "skein")
	if token != "" {
		q.Header.Set("Authorization", "Bearer "+token)
	}
	if sent != nil {
		q.Header.Set("Content-Type", "application/json")
	}
	r, err := c.Do(q)
	if err != nil {
		return status, nil, err
	}
	defer r.Body.Close()
	body, err = io.ReadAll(io.LimitReader(r.Body, maxResponse))
	return outgoing.Refusal(r), body, err
}
