package document

import (
	"reflect"
	"testing"
)

func TestASelectedReportHasOnlyThePartsOfItsBackends(t *testing.T) {
	of := func(backends ...string) (r NodeReport) {
		for _, b := range backends {
			r.Servers, r.Backends = append(r.Servers, ServerReport{Backend: b}), append(r.Backends, BackendReport{Backend: b})
			r.Sources, r.Tables = append(r.Sources, SourceReport{Backend: b}), append(r.Tables, TableReport{Backend: b})
		}
		return r
	}
	if got, want := (Selection{Backends: []string{"b"}}).Of(of("a", "b", "c")), of("b"); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
