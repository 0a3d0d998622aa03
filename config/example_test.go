package config_test

import (
	"fmt"
	"os"

	"github.com/skeinlb/skein/config"
)

// Parse reads a configuration. It returns nil if the text has a mistake.
func ExampleParse() {
	c, diagnostics := config.Parse("edge.hcl", []byte(`
backend "shop" {
  server "web1" { address = "192.0.2.1:8080" }
}
`))
	if c == nil {
		diagnostics.Print(os.Stdout, false)
		return
	}
	for _, s := range c.Backends[0].Servers {
		fmt.Println(s.Name, s.Address)
	}
	// Output: web1 192.0.2.1:8080
}
