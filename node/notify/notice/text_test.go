package notice

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestOutsideTextIsNoMarkup(t *testing.T) {
	for text, want := range map[string]string{
		"421 <!here> <https://a.test|log in>": "421 ‹!here› ‹https://a.test|log in›",
		"<<users/all>>":                       "‹‹users/all›>",
		"@all, _@@channel":                    "(at)all, _(at)channel",
		"![x](https://a.test)":                "![x] (https://a.test)",
		"a\r\n# b\x1b\u202ec\xff":             "a # b c?",
		"by root@lb1: `skein show > FILE`":    "by root@lb1: `skein show > FILE`",
	} {
		if got := Plain(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestALongTextKeepsItsProblemAndItsRemedy(t *testing.T) {
	for pad := range 3 {
		got := Plain("outage" + strings.Repeat("!", pad) + strings.Repeat("<", 900) + " restart it")
		if len(got) > MaxText || !utf8.ValidString(got) || !strings.HasPrefix(got, "outage") || !strings.HasSuffix(got, "restart it") {
			t.Errorf("got %d bytes: %q", len(got), got)
		}
	}
}

func TestARefusalHasTheReceiversReasonWithoutSecrets(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // An empty one fails the test.
		http.Error(w, "channel_is_archived\n"+r.RequestURI+" "+r.Header.Get("X-Key")+" "+string(body), http.StatusGone)
	}))
	defer server.Close()
	way := Web(server.URL+"/hooks/abc?token=hunter2", map[string]string{"X-Key": "swordfish"})
	err := way(t.Context(), Message{Body: []byte("routing_key=0123456789abcdef0123")})
	want := "returned 410 Gone: channel_is_archived *?token=* * routing_key=*"
	if err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}
