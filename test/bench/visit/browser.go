package visit

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"regexp"
	"time"

	"github.com/skeinlb/skein/internal/lab"
)

// Page is a page of the Site that measures something in the browser.
type Page string

const (
	Shop     Page = "/shop"           // The largest contentful paint of a page of 37 files and 1.1 MB.
	Upload   Page = "/tasks?upload"   // An upload of 24 MB.
	Overtake Page = "/tasks?overtake" // A small request during a download.
)

// Browser is a Chromium on a host.
type Browser struct {
	Host *lab.Host
	Dir  string // It has the profiles.
	Key  string // The SHA-256 of the public key that is trusted, in Base64.
}

var resultLine = regexp.MustCompile(`"result=([^"]*)"`)

// Load opens a page with a new profile, by HTTP2 or HTTP3, and returns what the page has measured.
func (b Browser) Load(v Version, addr string, page Page) (time.Duration, error) {
	profile, err := os.MkdirTemp(b.Dir, "profile")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(profile)
	protocol := "--disable-quic"
	if v == HTTP3 {
		protocol = "--origin-to-force-quic-on=" + addr
	}
	log, out, err := os.Pipe()
	if err != nil {
		return 0, err
	}
	defer log.Close()
	// The first page only waits until the browser's start has ceased to use the processors.
	first := fmt.Sprintf(`data:text/html,<meta http-equiv="refresh" content="2;https://%s%s">`, addr, page)
	cmd := lab.Command("chromium", "--headless", "--no-sandbox", "--disable-gpu", "--no-proxy-server", "--no-first-run",
		"--disable-background-networking", "--disable-component-update", "--enable-logging=stderr",
		"--user-data-dir="+profile, "--ignore-certificate-errors-spki-list="+b.Key, protocol, first)
	cmd.Stderr = out
	p, err := b.Host.Start(cmd)
	out.Close()
	if err != nil {
		return 0, err
	}
	defer func() { _ = p.Stop(2 * time.Second) }()
	_ = log.SetReadDeadline(time.Now().Add(time.Minute))
	lines := bufio.NewScanner(log)
	for lines.Scan() {
		if found := resultLine.FindStringSubmatch(lines.Text()); found != nil {
			return time.ParseDuration(found[1])
		}
	}
	return 0, errors.Join(errors.New("the page has logged no result"), lines.Err())
}
