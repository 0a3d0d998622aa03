package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/skeinlb/skein/test/bench/load"
)

// These are what browsers accept. The peers answer all of them with gzip.
const (
	acceptsGzip   = "gzip"
	acceptsBrotli = "gzip, deflate, br"
	acceptsZstd   = "gzip, deflate, br, zstd"
)

// compressing returns sites that compress, each with the snippets of more. Only the proxies that
// more names take part.
func compressing(more map[string]snippets) map[string]snippets {
	lines := map[string]string{
		"skein":   `compression = ["zstd", "br", "gzip"]`,
		"haproxy": "filter compression\ncompression algo gzip\ncompression type text/html text/css text/javascript",
		"nginx":   "gzip on; gzip_proxied any; gzip_vary on; gzip_types text/css text/javascript;",
	}
	sites := map[string]snippets{}
	for name, own := range more {
		sites[name] = snippets{own.site + "\n" + lines[name], own.top}
	}
	return sites
}

func proxiedAssets() map[string]snippets {
	return compressing(map[string]snippets{"skein": {}, "haproxy": {}, "nginx": {}})
}

func cachedAssets() map[string]snippets {
	return compressing(map[string]snippets{
		"skein": {site: "cache {}"},
		"haproxy": {
			"filter cache assets\nhttp-request cache-use assets if { path_beg /assets/ }\nhttp-response cache-store assets",
			"cache assets\ntotal-max-size 16\nmax-object-size 500000\nmax-age 3600\nprocess-vary on",
		},
		"nginx": {"proxy_cache assets;", "proxy_cache_path cache keys_zone=assets:1m;"},
	})
}

// assetsFromFiles has the files in dir, and gives nginx further directives for them.
func assetsFromFiles(dir, nginx string) map[string]snippets {
	const types = "types { text/javascript js; text/css css; image/png png; }"
	return compressing(map[string]snippets{
		"skein": {site: fmt.Sprintf("route \"assets\" {\npath = \"/assets/*\"\nfiles { root = %q }\n}", dir)},
		"nginx": {site: fmt.Sprintf("location /assets/ { root %s; sendfile on; %s %s }", dir, types, nginx)},
	})
}

// siteRequest is that of a browser which does not reload, so caches may answer it.
func siteRequest(target, accepts string) []byte {
	head := string(visits(0, 0, target).Requests[0])
	return []byte(strings.NewReplacer(acceptsZstd, accepts, "Cache-Control: no-cache\r\n", "").Replace(head))
}

func siteRow(name string, rate float64, sites map[string]snippets, targets ...string) realRow {
	j := load.Job{Conns: 2, Streams: 4, Rate: rate, Pages: true, Site: true}
	for _, target := range targets {
		j.Requests = append(j.Requests, siteRequest(target, acceptsGzip))
	}
	return realRow{name: name, server: loopback(messagesPort).String(), job: j, sites: sites}
}

// popular is a number of requests for an asset after which skein has compressed it for good.
const popular = 100

// pageLoadRow is a first visit without its handshake: a page and all assets at once.
func pageLoadRow(name, dir, accepts string, sites map[string]snippets) realRow {
	r := siteRow(name, 16, sites)
	r.job.Together, r.warm = true, popular
	r.prepare = func(r *realRow) error {
		assets, err := writeAssets(dir)
		r.job.Requests = [][]byte{siteRequest(load.DynamicPath+"page", accepts)}
		for _, a := range assets {
			r.job.Requests = append(r.job.Requests, siteRequest(load.AssetPath+a.Name, accepts))
		}
		return err
	}
	return r
}

// textAssetsRow asks for the scripts and style sheets in turn.
func textAssetsRow(name, dir string, sites map[string]snippets) realRow {
	r := siteRow(name, 120, sites)
	r.prepare = func(r *realRow) error {
		assets, err := writeAssets(dir)
		for _, a := range assets {
			if a.IsText() {
				r.job.Requests = append(r.job.Requests, siteRequest(load.AssetPath+a.Name, acceptsGzip))
			}
		}
		r.warm = popular * len(r.job.Requests)
		return err
	}
	return r
}

// writeAssets puts the assets below dir, with the copies that gzip_static needs.
func writeAssets(dir string) ([]load.Asset, error) {
	assets, err := load.Assets()
	dir = filepath.Join(dir, load.AssetPath)
	err = errors.Join(err, os.MkdirAll(dir, 0o755))
	for _, a := range assets {
		file := filepath.Join(dir, a.Name)
		err = errors.Join(err, os.WriteFile(file, a.Body, 0o644))
		if a.IsText() {
			copied, zipErr := a.Gzipped()
			err = errors.Join(err, zipErr, os.WriteFile(file+".gz", copied, 0o644))
		}
	}
	return assets, err
}

// scannerRow is the worst case of skein's store: each path is left as soon as its body is stored.
func scannerRow() realRow {
	r := siteRow("scripts that are asked for eight times each", 150, proxiedAssets())
	n := 0
	r.newRequest = func() ([]byte, error) {
		n++
		return siteRequest(fmt.Sprint(load.ScriptPath, n/8, ".js"), acceptsGzip), nil
	}
	return r
}

// assetRows are sites that compress. The last three cannot profit from compressing a body once.
func assetRows(dir string) []realRow {
	static := assetsFromFiles(dir, "gzip_static on;")
	return []realRow{
		pageLoadRow("a page load", dir, acceptsGzip, proxiedAssets()),
		pageLoadRow("a page load with Brotli", dir, acceptsBrotli, proxiedAssets()),
		pageLoadRow("a page load with zstd", dir, acceptsZstd, proxiedAssets()),
		pageLoadRow("a page load with assets from files", dir, acceptsGzip, assetsFromFiles(dir, "")),
		pageLoadRow("a page load with assets from the cache", dir, acceptsGzip, cachedAssets()),
		pageLoadRow("a page load, where only nginx has `gzip_static`", dir, acceptsGzip, static),
		textAssetsRow("scripts from files, where only nginx has `gzip_static`", dir, static),
		siteRow("dynamic pages of 60 KB with gzip", 150, proxiedAssets(), load.DynamicPath+"page"),
		siteRow("scripts that change in each response", 150, proxiedAssets(), load.ChangingPath+"app.js"),
		scannerRow(),
	}
}
