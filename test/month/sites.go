package main

import (
	"errors"
	"net/http"
	"sync/atomic"
	"time"
)

// These sites share a frontend. Requests to each are a kind of their own.
const blogName, wikiName = "blog.example.com", "wiki.example.com"

// sideSites has the faults of the blog and the wiki.
type sideSites struct{ blog, wiki atomic.Bool }

func (s *sideSites) start() error {
	serve := func(port string, fails func(path string) bool) error {
		server := &webServer{address: address(254) + port, handler: func(w http.ResponseWriter, r *http.Request) {
			if fails(r.URL.Path) {
				w.WriteHeader(http.StatusInternalServerError)
				return
			}
			application(w, r)
		}}
		return server.start()
	}
	return errors.Join(
		serve(":8081", func(path string) bool { return path == "/order" && s.blog.Load() }),
		serve(":8082", func(string) bool { return s.wiki.Load() }),
	)
}

func (m *month) startSideClients() {
	for i := range 4 {
		c := m.httpClient(firstClient+i, false)
		for kind, url := range map[string]string{"GET": blogName + ":8080/", blogName: blogName + ":8080/order", wikiName: wikiName + ":8080/"} {
			go m.repeat(kind, func() error { return request(c, http.MethodGet, "http://"+url, page) })
		}
	}
}

// breakBlog breaks a page that stays broken during the following steps.
func (m *month) breakBlog() error {
	h := m.begin("a broken page", "^outage: .*"+blogName)
	h.failsUntil, h.onlyKind, h.isOutage, h.once = h.from.Add(time.Hour), blogName, true, true
	m.brokenPage = h
	m.sides.blog.Store(true)
	return sleep(25 * time.Second)()
}

func (m *month) repairBlog() error {
	m.sides.blog.Store(false)
	m.brokenPage.to, m.brokenPage.failsUntil = time.Now(), time.Now()
	m.brokenPage = nil
	return nil
}

// breakWiki lets a second site fail in the same way as the blog.
func (m *month) breakWiki() error {
	h := m.begin("a second failing site", "^outage: .*"+wikiName)
	m.sides.wiki.Store(true)
	err := inTurn(sleep(25*time.Second), m.askStatus(m.hosts[0]))
	m.sides.wiki.Store(false)
	h.to = time.Now()
	h.failsUntil, h.onlyKind, h.isOutage = h.to, wikiName, true
	return err
}
