package client

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"github.com/skeinlb/skein/api/document"
)

func eventsPath(after string, last int) string {
	return "/v1/events?" + url.Values{"after": {after}, "last": {strconv.Itoa(last)}}.Encode()
}

// Follow calls event for each event that Events would return, and then for each new one as it happens. It returns when the node ends the
// answer, or with ctx. To go on, call it again with the ID of the last event.
func (c *Client) Follow(ctx context.Context, after string, last int, event func(document.Event)) error {
	return c.FollowOf(ctx, "", after, last, event)
}

// FollowOf is Follow for one site, or for all if site is empty.
func (c *Client) FollowOf(ctx context.Context, site, after string, last int, event func(document.Event)) error {
	resp, err := c.doAs(ctx, http.MethodGet, ofSite(site, eventsPath(after, last)), nil, "text/event-stream")
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	lines := bufio.NewReaderSize(resp.Body, 64<<10) // the longest event has a few KiB
	for {
		line, err := lines.ReadSlice('\n')
		if err != nil {
			if errors.Is(err, io.EOF) {
				err = errors.New("the agent has ended the response")
			}
			return &Unreachable{Where: c.where, Err: err}
		}
		data, ok := bytes.CutPrefix(line, []byte("data: "))
		if !ok {
			continue // IDs are in the documents, and what is empty separates them
		}
		var e document.Event
		if err := json.Unmarshal(data, &e); err != nil {
			return &Unreachable{Where: c.where, Err: fmt.Errorf("read an event: %w", err)}
		}
		event(e)
	}
}
