package resolve

import (
	"net"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

func TestAResponseToAnotherQuestionIsIgnored(t *testing.T) {
	message := func(name string, response bool) (*dnsmessage.Message, []byte) {
		m := &dnsmessage.Message{
			Header:    dnsmessage.Header{ID: 7, Response: response},
			Questions: []dnsmessage.Question{{Name: dnsmessage.MustNewName(name), Type: dnsmessage.TypeA}},
		}
		packed, _ := m.Pack()
		return m, append([]byte{0, byte(len(packed))}, packed...)
	}
	query, framed := message("app.test.", false)
	_, wrong := message("other.test.", true)
	_, right := message("APP.test.", true)
	client, server := net.Pipe()
	defer client.Close()
	go func() {
		receive(server, false)
		server.Write(append(wrong, right...))
	}()
	if got, _, err := roundTrip(client, framed, query); string(got) != string(right[2:]) {
		t.Errorf("got %q, %v", got, err)
	}
}
