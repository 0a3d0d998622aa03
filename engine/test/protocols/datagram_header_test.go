package protocols_test

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/proto/proxyproto"
)

// headerRig is a UDP frontend whose server returns each datagram with its PROXY header.
type headerRig struct {
	*testing.T
	*kit.Rig
	client net.Conn
	text   func(port int, setting string) string
}

const sendsHeader = `proxy_protocol = "v2"`

func newHeaderRig(t *testing.T, bind string) *headerRig {
	server := kit.EchoUDP(t, "a")
	r := &headerRig{T: t, text: func(port int, setting string) string {
		return fmt.Sprintf("frontend \"f\" {\nbind = %q\nudp = %d\nservers = %q\n%s\n}\n", bind, port, server, setting)
	}}
	r.Rig = kit.Start(t, engine.Options{}, func(port int) string { return r.text(port, sendsHeader) })
	to := map[string]string{"0.0.0.0": "127.0.0.2", "::1": "::1"}[bind]
	var err error
	if r.client, err = net.Dial("udp", net.JoinHostPort(to, fmt.Sprint(r.Port()))); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.client.Close() })
	if err := r.client.SetDeadline(time.Now().Add(kit.Patience)); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *headerRig) send(text string) {
	r.Helper()
	if _, err := io.WriteString(r.client, text); err != nil {
		r.Fatal(err)
	}
}

// echo returns what the server has received next.
func (r *headerRig) echo() string {
	r.Helper()
	b := make([]byte, 1<<16)
	n, err := r.client.Read(b)
	if err != nil {
		r.Fatal(err)
	}
	return strings.TrimPrefix(string(b[:n]), "a ")
}

// expect fails unless the server has received text next, behind a header with the client's flow.
func (r *headerRig) expect(text string) {
	r.Helper()
	got := r.echo()
	said, n, err := proxyproto.Parse([]byte(got))
	ofClient := said.Source.String() == r.client.LocalAddr().String() && said.Destination.String() == r.client.RemoteAddr().String()
	const transport, datagram = 13, 2
	if err != nil || !ofClient || got[transport]&0xf != datagram || got[n:] != text {
		r.Fatalf("the server got %.100q (%+v, %v), want %.100q from %v", got, said.Endpoints, err, text, r.client.LocalAddr())
	}
}

func TestEveryDatagramOfABurstHasItsPROXYHeader(t *testing.T) {
	for _, bind := range []string{"0.0.0.0", "::1"} {
		t.Run(bind, func(t *testing.T) {
			probe, err := net.ListenPacket("udp", net.JoinHostPort(bind, "0"))
			if err != nil {
				t.Skip("this host lacks the address:", err)
			}
			probe.Close()
			r := newHeaderRig(t, bind)
			for round := range 20 {
				text := func(i int) string { return strings.Repeat("x", i/20*round) + fmt.Sprint(i%10) }
				for i := range 40 {
					r.send(text(i))
				}
				for i := range 40 {
					r.expect(text(i))
				}
			}
		})
	}
}

func TestAReloadChangesThePROXYHeaderOfAnOpenFlow(t *testing.T) {
	r := newHeaderRig(t, "0.0.0.0")
	for _, setting := range []string{sendsHeader, "", sendsHeader} {
		if err := r.Engine.Apply(kit.Parse(t, r.text(r.Port(), setting))); err != nil {
			t.Fatal(err)
		}
		r.send("query")
		if setting != "" {
			r.expect("query")
		} else if got := r.echo(); got != "query" {
			t.Errorf("without the setting, the server got %q", got)
		}
	}
}

func TestADatagramWithoutRoomForItsHeaderIsCountedAndDropped(t *testing.T) {
	r := newHeaderRig(t, "0.0.0.0")
	const room = 65507 - 28 // The header for IPv4 has 28 bytes.
	tooLarge := func() uint64 { return r.Engine.Stats().Frontends[0].Failures[plan.BodyTooLarge] }
	for round := range uint64(3) { // The first datagrams of a flow go alone, and later ones in bursts.
		r.send(strings.Repeat("x", room+1))
		r.send("next")
		r.expect("next")
		if got := tooLarge(); got != round+1 {
			t.Fatalf("%d datagrams were counted, want %d", got, round+1)
		}
	}
	// The server's echo of the largest datagram would not fit, so only the counter shows its way.
	r.send(strings.Repeat("x", room))
	r.send("last")
	r.expect("last")
	if got := tooLarge(); got != 3 {
		t.Errorf("%d datagrams were counted after one that fits, want 3", got)
	}
}
