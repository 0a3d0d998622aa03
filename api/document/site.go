package document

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
}
