package load

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestAPageIsComparedWithItsText(t *testing.T) {
	server := httptest.NewUnstartedServer(streamingServer())
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	client := &http.Transport{TLSClientConfig: tlsConfig(nil), ForceAttemptHTTP2: true}
	defer client.CloseIdleConnections()
	head := []byte("GET " + PageTarget(9000, 3, 0) + " HTTP/1.1\r\nHost: a\r\n\r\n")
	for name, c := range map[string]struct {
		job   Job
		right bool
	}{
		"the page":       {Job{Want: 9000}, true},
		"with an upload": {Job{Want: 9000, Upload: 1 << 20}, true},
		"another length": {Job{Want: 8999}, false},
		"not compressed": {Job{Want: 9000, Coded: true}, false},
	} {
		c.job.Addr, c.job.Requests = server.Listener.Addr().String(), [][]byte{head}
		if err := askPage(client, c.job, c.job.Requests[0], make([]byte, c.job.Upload)); (err == nil) != c.right {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A proxy that sends an earlier response again, or one without compression, must not pass.
func TestASiteIsComparedWithEachOwnResponse(t *testing.T) {
	for _, target := range []string{DynamicPath + "a", ChangingPath + "a.js"} {
		earlier, _ := siteContent(target, 1)
		for _, c := range []struct {
			serial, coding string
			right          bool
		}{{"1", "gzip", true}, {"2", "gzip", false}, {"1", "", false}} {
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				body := earlier
				if c.coding != "" {
					body, _ = Asset{Body: earlier}.Gzipped()
				}
				w.Header().Set("Content-Encoding", c.coding)
				w.Header().Set(serialField, c.serial)
				_, _ = w.Write(body)
			}))
			server.EnableHTTP2 = true
			server.StartTLS()
			client := &http.Transport{TLSClientConfig: tlsConfig(nil), ForceAttemptHTTP2: true, DisableCompression: true}
			head := []byte("GET " + target + " HTTP/1.1\r\nHost: a\r\n\r\n")
			job := Job{Addr: server.Listener.Addr().String(), Site: true, Requests: [][]byte{head, head}}
			if err := askTogether(client, job); (err == nil) != c.right {
				t.Errorf("%s, %+v: %v", target, c, err)
			}
			client.CloseIdleConnections()
			server.Close()
		}
	}
}
