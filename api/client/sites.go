package client

import (
	"context"
	"net/url"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
)

// ofSite returns the route that is path for one site, or path itself if site is empty.
func ofSite(site, path string) string {
	if site == "" {
		return path
	}
	return "/v1/sites/" + url.PathEscape(site) + strings.TrimPrefix(path, "/v1")
}

// Site describes the site with that name or host.
func (c *Client) Site(ctx context.Context, site string) (*document.SiteDetails, error) {
	return get[document.SiteDetails](ctx, c, "/v1/sites/"+url.PathEscape(site))
}

// HistoryOf is History for one site, or for all if site is empty.
func (c *Client) HistoryOf(ctx context.Context, site string) (*document.History, error) {
	return get[document.History](ctx, c, ofSite(site, "/v1/history"))
}

// EventsOf is Events for one site, or for all if site is empty.
func (c *Client) EventsOf(ctx context.Context, site, after string, last int) (*document.Events, error) {
	return get[document.Events](ctx, c, ofSite(site, eventsPath(after, last)))
}

// IncidentsOf is Incidents for one site, or for all if site is empty.
func (c *Client) IncidentsOf(ctx context.Context, site string, since time.Time) (*document.Incidents, error) {
	return get[document.Incidents](ctx, c, ofSite(site, "/v1/incidents?"+document.TrafficQuery{Since: since}.Query()))
}
