package plan

import (
	"bytes"
	"fmt"
	"html"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/escape"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// Reply is an answer that needs no server. Immutable.
type Reply struct {
	Status int
	Body   []byte
	Error  bool          // nothing of the configuration answers so: a page may stand in its place
	Delay  time.Duration // the client waits for it

	toGet, toHead h1.Response // its head
	unedited      []byte      // the same before the edits

	// What values of the request stand in; else nil. Its head lacks the edits then: they are made for each request.
	location, text *Text
	contentType    []byte
}

// Varies says that the body, or where a redirect leads to, is another one for each request: Make has it.
func (r *Reply) Varies() bool { return r.location != nil || r.text != nil }

// Made is a Reply to one request.
type Made struct{ Body, ContentType, Location []byte }

var typeHTML = []byte("text/html; charset=utf-8")

// Make makes the reply to one request, from its note. room is working space, in which it stands afterwards; it comes back as it has grown.
func (r *Reply) Make(note, room []byte) (Made, []byte) {
	if r.location == nil {
		room = r.text.Append(room[:0], note)
		return Made{room, r.contentType, nil}, room
	}
	room = withinHost(r.location.Append(room[:0], note))
	end := len(room)
	room = append(append(append(room, "<!doctype html><title>"...), h1.StatusText(r.Status)...), "</title><a href=\""...)
	room = escape.AppendHTML(room, room[:end])
	room = append(room, "\">"...)
	room = escape.AppendHTML(room, room[:end])
	room = append(room, "</a>\n"...)
	return Made{room[end:], typeHTML, room[:end]}, room
}

// withinHost returns where a redirect leads to. A path that begins with two slashes would be another host's.
func withinHost(location []byte) []byte {
	for len(location) > 1 && location[0] == '/' && location[1] == '/' {
		location = append(location[:0], location[1:]...)
	}
	return location
}

// Head returns the head of the reply, to HEAD or to any other method. It is shared: who sends it must not change it.
func (r *Reply) Head(head bool) *h1.Response {
	if head {
		return &r.toHead
	}
	return &r.toGet
}

// newReply renders a reply with the response edits applied. fields are complete lines.
func newReply(status int, fields, contentType, body string, edits *h1.Edits) (*Reply, error) {
	text := fmt.Sprintf("HTTP/1.1 %d %s\r\n%s", status, h1.StatusText(status), fields)
	if bodyless := status == 204 || status == 304; bodyless {
		body = ""
	} else {
		if body != "" && contentType != "" {
			text += "Content-Type: " + contentType + "\r\n"
		}
		text += fmt.Sprintf("Content-Length: %d\r\n", len(body))
	}
	r := &Reply{Status: status, Body: []byte(body), unedited: []byte(text + "\r\n")}
	return r, r.edit(edits)
}

// edit renders the head of r with the edits applied.
func (r *Reply) edit(edits *h1.Edits) error {
	var p h1.Response
	if err := render(&p, bytes.Clone(r.unedited), false); err != nil {
		return err
	}
	edited := p.AppendHead(nil, &h1.ToClient{Edits: edits, Minor: 1})
	r.toGet, r.toHead = h1.Response{}, h1.Response{} // A copy shares their fields with its original.
	if err := render(&r.toGet, edited, false); err != nil {
		return err
	}
	return render(&r.toHead, edited, true)
}

// render takes the text of a head, which must be whole and well-formed, for a reply.
func render(p *h1.Response, text []byte, head bool) error {
	if e := p.Parse(text, head, h1.Limits{}); e != h1.OK || p.N != len(text) {
		return fmt.Errorf("render the reply: %s", e.Meaning())
	}
	return nil
}

// Append appends the whole reply to a request by HTTP/1.x: head (its method was HEAD) and minor version say how it was asked, close that the
// connection ends with it. date is the value of a Date field, nil: none.
func (r *Reply) Append(dst []byte, head bool, minor uint8, close bool, date []byte) []byte {
	dst = r.Head(head).AppendHead(dst, &h1.ToClient{Minor: minor, Close: close, Date: date})
	if !head {
		dst = append(dst, r.Body...)
	}
	return dst
}

func newRedirect(c *config.Redirect, edits *h1.Edits) (*Reply, error) {
	link := html.EscapeString(c.Location)
	body := fmt.Sprintf("<!doctype html><title>%s</title><a href=\"%s\">%s</a>\n", h1.StatusText(c.Status), link, link)
	return newReply(c.Status, "Location: "+c.Location+"\r\n", "text/html; charset=utf-8", body, edits)
}

func newRespond(c *config.Respond, edits *h1.Edits) (*Reply, error) {
	contentType := c.ContentType
	if contentType == "" {
		contentType = "text/plain; charset=utf-8"
	}
	return newReply(c.Status, "", contentType, c.Body, edits)
}
