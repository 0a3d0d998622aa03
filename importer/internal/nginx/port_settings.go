package nginx

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// portSettings converts what nginx sets for each server or location, and skein for a whole port.
func (r *reader) portSettings(f *draft.Frontend, sites []*site) {
	millis := func(d directive) int { return int(timeOf(d, 0) / time.Millisecond) }
	for word, to := range map[string]string{"client_header_timeout": "headers", "client_body_timeout": "client", "send_timeout": "client", "keepalive_timeout": "idle"} {
		f.Times[to] = max(f.Times[to], timeOf(r.largest(sites, word, 60_000, millis), 0))
	}
	if body, send := r.largest(sites, "client_body_timeout", 60_000, millis), r.largest(sites, "send_timeout", 60_000, millis); timeOf(body, time.Minute) != timeOf(send, time.Minute) {
		f.Times["client"] = max(timeOf(body, time.Minute), timeOf(send, time.Minute))
		if body.name() == "" {
			body = send
		}
		r.note(body, draft.Changed, "skein has one value for `client_body_timeout` and `send_timeout`, which is the larger", "")
	}
	number := func(d directive) int {
		n, _ := strconv.Atoi(d.arg(1))
		return n
	}
	if d := r.largest(sites, "keepalive_timeout", 60_000, millis); d.name() != "" && millis(d) == 0 {
		f.Rest.Set("keepalive_requests", "1")
	} else if d := r.largest(sites, "keepalive_requests", 1000, number); d.name() != "" {
		f.Rest.Set("keepalive_requests", strconv.Itoa(min(max(number(d), 1), 100_000_000)))
	}
	if n := number(r.largest(sites, "http2_max_concurrent_streams", 128, number)); n > 0 {
		f.Rest.Set("max_streams", strconv.Itoa(min(n, 1000)))
	}
	const usualHead, mostHead = 32, 60 // KiB
	head := func(d directive) int {
		size, _ := bytes(d.arg(2))
		return number(d) * int(min(sizeOf(size), 1<<30)) >> 10
	}
	if d := r.largest(sites, "large_client_header_buffers", usualHead, head); d.name() != "" && head(d) != usualHead {
		size := fmt.Sprint(min(max(head(d), 1), mostHead), "KiB")
		f.Rest.Set("max_head", draft.Quote(size))
		r.note(d, draft.Changed, "all headers of a request together may have "+size+", and a single one has no limit of its own", "")
	}
}

// largest returns the most generous line for a word on a port, and notes that others differ. Its
// name is empty if that is nginx's default, which has the value usual.
func (r *reader) largest(sites []*site, word string, usual int, value func(directive) int) directive {
	var all []directive
	for _, s := range sites {
		all = append(append(all, s.said(word)), every(s.directive, word)...)
	}
	of := func(d directive) int {
		if d.name() == "" {
			return usual
		}
		return value(d)
	}
	most := slices.MaxFunc(all, func(a, b directive) int { return cmp.Compare(of(a), of(b)) })
	for _, d := range all {
		if of(d) == of(most) {
			continue
		}
		if d.name() == "" {
			d = most
		}
		r.note(d, draft.Changed, draft.LargestOfPort.Why, "")
	}
	return most
}
