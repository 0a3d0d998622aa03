package main

import (
	"fmt"
	"time"

	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/test/bench/visit"
)

// lineRow is what a visitor does over a line. It has either work or a page.
type lineRow struct {
	name      string
	shape     lab.Shape
	version   visit.Version
	work      func(*visit.Client) (time.Duration, error)
	page      visit.Page
	cold      bool // The time includes the handshake.
	farServer bool // The line is between proxy and server.
}

func (r lineRow) title() string {
	client, loss := string(r.version), ""
	if r.page != "" {
		client = "Chromium " + client
	}
	if r.shape.Loss > 0 {
		loss = fmt.Sprintf(", %g %% loss, %s", 100*r.shape.Loss, r.shape.Congestion)
	}
	return fmt.Sprintf("%s, %s, %d ms, %d Mbit/s%s", r.name, client, r.shape.RTT.Milliseconds(), r.shape.Mbit, loss)
}

func lineRows() (all []lineRow) {
	const mb, h1, h2, h3 = 1 << 20, visit.HTTP1, visit.HTTP2, visit.HTTP3
	add := func(r lineRow, versions ...visit.Version) {
		for _, r.version = range versions {
			all = append(all, r)
		}
	}
	transfer := func(requests, up, down int) func(*visit.Client) (time.Duration, error) {
		return func(c *visit.Client) (time.Duration, error) { return c.Transfer(requests, up, down) }
	}
	line := func(ms time.Duration, mbit int) lab.Shape {
		return lab.Shape{RTT: ms * time.Millisecond, Mbit: mbit, Congestion: "cubic"}
	}
	fibre, phone, lossy := line(80, 200), line(80, 5), line(80, 50)
	lossy.Loss, lossy.Congestion = 0.01, "bbr"
	for _, shape := range []lab.Shape{line(20, 200), fibre, line(250, 200)} {
		add(lineRow{name: "upload of 24 MB", shape: shape, work: transfer(1, 24*mb, 1)}, h1, h2, h3)
		add(lineRow{name: "download of 24 MB", shape: shape, work: transfer(1, 0, 24*mb)}, h1, h2, h3)
	}
	add(lineRow{name: "upload of 24 MB", shape: fibre, page: visit.Upload}, h2)
	add(lineRow{name: "12 uploads of 1 MB", shape: fibre, work: transfer(12, mb, 1)}, h2, h3)
	add(lineRow{name: "12 MB from a far server", shape: fibre, work: transfer(1, 0, 12*mb), farServer: true}, h2)
	add(lineRow{name: "first 30 KB", shape: phone, work: transfer(1, 0, 30_000), cold: true}, h2, h3)
	add(lineRow{name: "90 small files", shape: phone, work: transfer(90, 0, 600)}, h2, h3)
	add(lineRow{name: "request during a download", shape: phone, work: (*visit.Client).Overtake}, h2, h3)
	add(lineRow{name: "request during a download", shape: phone, page: visit.Overtake}, h2)
	add(lineRow{name: "largest contentful paint", shape: phone, page: visit.Shop}, h2, h3)
	add(lineRow{name: "download of 2 MB", shape: lossy, work: transfer(1, 0, 2*mb)}, h2, h3)
	return all
}
