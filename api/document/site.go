package document

import "time"

// SiteList is the document at /v1/sites.
type SiteList struct {
	AsOf  AsOf   `json:"as_of"`
	Sites []Site `json:"sites"`
}

// Site names the parts of a Status that belong to one site.
type Site struct {
	Name         string   `json:"name"`
	Label        string   `json:"label,omitempty"`        // as it is written, if that differs from the name: ":8080"
	Host         string   `json:"host,omitempty"`         // the first one
	TrafficName  string   `json:"traffic_name,omitempty"` // of its rows in /v1/traffic, if that is not the first host
	Backends     []string `json:"backends"`
	Certificates []string `json:"certificates"` // its own, without those of its frontends

	SharesCertificates bool `json:"shares_certificates,omitempty"` // Its hosts get others too, by their names.
}

// SiteDetails is the document at /v1/sites/{site}.
type SiteDetails struct {
	AsOf AsOf `json:"as_of"`
	Site
	State     string   `json:"state"` // "ok", "degraded", "failing", "partly down" or "down"
	Hosts     []string `json:"hosts"` // none: all that no other site has
	Listeners []string `json:"listeners"`

	// A viewer gets none of these three.
	File   string      `json:"file,omitempty"` // if the configuration is a directory
	Line   int         `json:"line,omitempty"`
	Routes []SiteRoute `json:"routes,omitempty"`

	Shown       []CertificateStatus `json:"shown_certificates"`    // those that its clients can get
	Uncertified bool                `json:"uncertified,omitempty"` // No certificate fits one of its hosts.

	Servers  []BackendStatus `json:"servers"` // by backend
	Problems []Problem       `json:"problems"`
	Runtime  []RuntimeEntry  `json:"runtime"`
}

// SiteRoute is a route of a site, in words.
type SiteRoute struct {
	Name   string `json:"name"`
	Match  string `json:"match"`
	Action string `json:"action"`
	File   string `json:"file,omitempty"`
	Line   int    `json:"line"`
}

// RuntimeEntry is something that a command has set, in words.
type RuntimeEntry struct {
	Object string    `json:"object"`
	What   string    `json:"what"`
	By     string    `json:"by,omitempty"`
	At     time.Time `json:"at,omitzero"`
}
