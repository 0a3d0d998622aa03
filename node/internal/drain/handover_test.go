package drain

import (
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/vip"
)

// oneVIP is a configuration with a VIP "v".
func oneVIP(t *testing.T) *config.Config {
	t.Helper()
	c, diags := config.Parse("edge.hcl", []byte("vip \"v\" { address = \"198.18.1.10/24\" }\n"+
		"frontend \"f\" {\n  vip = \"v\"\n  tcp = 80\n  backend = \"b\"\n}\nbackend \"b\" {\n  server \"s\" { address = \"198.18.2.1:80\" }\n}\n"))
	if diags.HasErrors() {
		t.Fatal(diags)
	}
	return c
}

func TestBothSidesAgreeOnTheLengthOfConnectionIDs(t *testing.T) {
	if engine.HTTP3IDLength != vip.QUICIDLength {
		t.Errorf("the engine issues IDs of %d bytes, and a move keeps connections with IDs of %d", engine.HTTP3IDLength, vip.QUICIDLength)
	}
}
