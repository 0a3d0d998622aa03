package draw

import (
	"cmp"
	"fmt"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// IncidentPlace names where an incident has happened.
func IncidentPlace(in *document.Incident) string {
	if len(in.Places) > 1 {
		return fmt.Sprintf("%s and %d more", cmp.Or(in.Site, in.Places[0]), len(in.Places)-1)
	}
	return cmp.Or(in.Site, cmp.Or(in.Places...), "frontend "+in.Frontend)
}

// IncidentTable has a row for each incident.
func IncidentTable(all []document.Incident) *term.Table {
	t := term.NewTable("ID", "BEGAN", "LASTED", "WHERE", "REQUESTS", "CLIENTS", "WHAT")
	for _, in := range all {
		lasted := term.Toned(term.Bad, "ongoing")
		if !in.Ended.IsZero() {
			lasted = term.Cell{Text: term.Span(in.Ended.Sub(in.Began))}
		}
		requests, clients := fmt.Sprint(in.Affected, " ", in.Kind), fmt.Sprint(in.Clients)
		switch in.Kind {
		case "unserved":
			requests, clients = "none served", "all"
		case "alarm":
			requests, clients = "not counted", "-"
		}
		t.Row(in.ID, in.Began.Local().Format(time.DateTime), lasted, term.Clean(IncidentPlace(&in)), requests, clients, term.Clean(in.Explanation))
	}
	return t
}
