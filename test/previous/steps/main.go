// Command steps counts the statements that the engine runs to test a condition. It is built with
// coverage counters, in the source of each release, so it uses only released names.
//
// For each group of values in its input, it routes all of them and counts the last one. It writes
// these counters to a directory with the group's number, and prints the routes.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"runtime/coverage"
	"strconv"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/proto/h1"
)

const configuration = `frontend "f" {
  bind = "127.0.0.1"
  http = 80
  route "match" {
    when     = %s
    redirect = "/"
  }
}
`

func main() {
	if err := count(os.Args[1]); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

func count(path string) error {
	var input struct {
		Condition string
		Values    [][]string
	}
	text, err := os.ReadFile(path)
	if err = errors.Join(err, json.Unmarshal(text, &input)); err != nil {
		return err
	}
	c, _ := config.Parse("edge.hcl", fmt.Appendf(nil, configuration, input.Condition))
	if c == nil {
		return errors.New("the condition is refused")
	}
	p, err := plan.Compile(c, nil)
	if err != nil {
		return err
	}
	var scratch plan.Scratch
	for i, values := range input.Values {
		// As on a server that has run for a while, the caches of states are warm.
		for range 5 {
			for _, value := range values[:len(values)-1] {
				route(p, &scratch, value)
			}
		}
		if err := coverage.ClearCounters(); err != nil {
			return err
		}
		fmt.Printf("%q ", route(p, &scratch, values[len(values)-1]))
		dir := strconv.Itoa(i)
		if err := errors.Join(os.Mkdir(dir, 0o755), coverage.WriteCountersDir(dir), coverage.WriteMetaDir(dir)); err != nil {
			return err
		}
	}
	return nil
}

func route(p *plan.Plan, scratch *plan.Scratch, value string) string {
	var q h1.Request
	head := "GET / HTTP/1.1\r\nHost: x\r\nX-Value: " + value + "\r\n\r\n"
	if e := q.Parse([]byte(head), h1.Limits{Head: len(head) + 1, Fields: 10}); e != h1.OK {
		return e.String()
	}
	return p.Frontends[0].Route(&q, netip.IPv6Loopback(), scratch).Name
}
