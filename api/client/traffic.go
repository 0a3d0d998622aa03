package client

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/skeinlb/skein/api/document"
)

// Traffic returns what the clients of all nodes got.
func (c *Client) Traffic(ctx context.Context, q document.TrafficQuery) (*document.Traffic, error) {
	return get[document.Traffic](ctx, c, "/v1/traffic?"+q.Query())
}

// Incidents returns those that have not ended before since, which may be zero.
func (c *Client) Incidents(ctx context.Context, since time.Time) (*document.Incidents, error) {
	return c.IncidentsOf(ctx, "", since)
}

// Incident returns an incident with the events around it. The ID "last" names the newest.
func (c *Client) Incident(ctx context.Context, id string) (*document.IncidentDocument, error) {
	return get[document.IncidentDocument](ctx, c, "/v1/incidents/"+url.PathEscape(id))
}

// Bans returns the bans of operators and of limits.
func (c *Client) Bans(ctx context.Context) (*document.Bans, error) {
	return get[document.Bans](ctx, c, "/v1/bans")
}

// SetBans adds or lifts bans, and returns all that there are then.
func (c *Client) SetBans(ctx context.Context, req document.BanRequest) (*document.Bans, error) {
	return send[document.Bans](ctx, c, http.MethodPost, "/v1/bans", req)
}
