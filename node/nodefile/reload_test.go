package nodefile

import (
	"net/netip"
	"reflect"
	"testing"

	"github.com/skeinlb/skein/config"
)

// A setting that is neither would be reported as read, and have no effect.
func TestEverySettingIsAppliedInPlaceOrNeedsAProcess(t *testing.T) {
	at := netip.MustParseAddrPort("192.0.2.1:1")
	for _, field := range reflect.VisibleFields(reflect.TypeFor[config.Node]()) {
		var file config.Node
		switch v := reflect.ValueOf(&file).Elem().FieldByIndex(field.Index); {
		case v.Kind() == reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		case v.Type() == reflect.TypeOf(at):
			v.Set(reflect.ValueOf(at))
		case v.Type() == reflect.TypeOf(at.Addr()):
			v.Set(reflect.ValueOf(at.Addr()))
		default:
			v.Set(reflect.ValueOf('x').Convert(v.Type()))
		}
		applied, named := reflect.DeepEqual(InPlace(config.Node{}, &file), &file), len(FixedChanges(&config.Node{}, &file)) == 1
		if applied == named {
			t.Errorf("%s: applied in place %v, needs a process %v", field.Name, applied, named)
		}
	}
}
