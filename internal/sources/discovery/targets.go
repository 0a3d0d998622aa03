package discovery

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/skeinlb/skein/internal/base/private"
	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/proto/outgoing"
	"github.com/skeinlb/skein/internal/watch"
)

const (
	// filePoll is how often a file is looked at. Unlike inotify, that works for every way of
	// replacing it, and on every file system.
	filePoll    = 200 * time.Millisecond
	maxFileSize = 32 << 20
)

// parseTargets reads Prometheus's format for file_sd and http_sd, with the labels weight and drain.
func parseTargets(text []byte, isYAML bool) (members []member, err error) {
	decode := json.Unmarshal
	if isYAML {
		decode = yaml.Unmarshal
	}
	var groups *[]struct {
		Targets []string
		Labels  map[string]string
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, errors.New("it is empty; a list without servers is []")
	}
	if err := decode(text, &groups); err != nil || groups == nil {
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			return nil, fmt.Errorf("line %d: %w", 1+bytes.Count(text[:syntax.Offset], []byte("\n")), err)
		}
		if _, mistyped := errors.AsType[*yaml.LoadErrors](err); isYAML && err != nil && !mistyped {
			return nil, err // It has the line, and quotes no value.
		}
		return nil, errors.New(`it is not a list such as [{"targets": ["198.51.100.21:8080"], "labels": {"weight": "2"}}]`)
	}
	listed := 0
	for _, g := range *groups {
		listed += len(g.Targets)
	}
	if err := withinLimit(listed); err != nil { // The members would take several times the memory.
		return nil, err
	}
	var keys []map[string]any // It is read only if a group has no targets.
	for i, g := range *groups {
		if g.Targets == nil {
			if keys == nil && decode(text, &keys) != nil || len(keys) != len(*groups) {
				return nil, fmt.Errorf("group %d cannot be read", i+1)
			}
			for key := range keys[i] {
				if !strings.EqualFold(key, "targets") && !strings.EqualFold(key, "labels") {
					return nil, fmt.Errorf("group %d has no targets, and the unknown key %.40q", i+1, key)
				}
			}
		}
		weight, drain := uint64(1), ""
		if label, ok := g.Labels["weight"]; ok {
			if weight, err = strconv.ParseUint(label, 10, 16); err != nil {
				return nil, fmt.Errorf("group %d: the weight %.20q is not a number from 0 to 65535", i+1, label)
			}
		}
		switch label := g.Labels["drain"]; label {
		case "true":
			drain = "its source has the label drain"
		case "", "false":
		default:
			return nil, fmt.Errorf("group %d: the label drain is %.20q, not true or false", i+1, label)
		}
		for _, target := range g.Targets {
			host, port, err := net.SplitHostPort(target)
			if err != nil {
				return nil, fmt.Errorf("group %d: %.80q is not an address with a port", i+1, target)
			}
			number, _ := strconv.Atoi(port)
			m, err := newMember(host, number)
			if err != nil {
				return nil, fmt.Errorf("group %d: %w", i+1, err)
			}
			m.Weight, m.Drain = int(weight), drain
			members = append(members, m)
		}
	}
	return members, nil
}

// file is a list of targets on this host, in JSON, or in YAML if its name says so.
type file struct {
	path     string
	follower *Follower
}

// fitsMemory returns an error if parsing text would take too much of the node's budget. The YAML
// library builds a tree of the whole text first, with a node for about each of these marks.
func (f file) fitsMemory(text []byte, isYAML bool) error {
	if !isYAML {
		return nil
	}
	marks := 0
	for _, c := range text {
		if strings.IndexByte("\n,:-[{", c) >= 0 {
			marks++
		}
	}
	if marks > f.follower.within(math.MaxInt32, bytesPerYAMLMark) {
		return errors.New("it is too large for this node's memory; write it as JSON, which needs a tenth")
	}
	return nil
}

func (f file) watch(ctx context.Context, update func(listing)) error {
	ext := filepath.Ext(f.path)
	isYAML := ext == ".yml" || ext == ".yaml"
	var read fs.FileInfo
	var seen, parsed []byte
	for {
		now, err := privsep.Stat(f.path)
		if err != nil {
			return err
		}
		// Two writes within one tick of the file system's clock leave the same time.
		if read == nil || !os.SameFile(now, read) || now.Size() != read.Size() || !now.ModTime().Equal(read.ModTime()) ||
			time.Since(now.ModTime()).Abs() < 2*time.Second {
			before := seen
			if seen, read, err = readFile(f.path, int64(f.follower.within(maxFileSize, bytesPerAnswerByte))); err != nil {
				return err
			}
			// Half of a YAML file may be valid, so that counts only when it has stopped changing.
			if isYAML && (before == nil || !bytes.Equal(seen, before)) {
				read = nil
			} else if parsed == nil || !bytes.Equal(seen, parsed) {
				if err := f.fitsMemory(seen, isYAML); err != nil {
					return err
				}
				members, err := parseTargets(seen, isYAML)
				if err != nil {
					return err
				}
				parsed = seen
				update(listingOf(members, "its list has no target"))
			}
		}
		if !watch.Next(ctx, time.After(filePoll)) {
			return ctx.Err()
		}
	}
}

// openFile opens a regular file of a bounded size. It does not wait for a named pipe.
func openFile(path string, most int64) (*os.File, fs.FileInfo, error) {
	f, err := privsep.Open(path, syscall.O_NONBLOCK)
	if err != nil {
		return nil, nil, err
	}
	info, err := f.Stat()
	if err == nil && private.Has(info) {
		err = fmt.Errorf("%s is a secret of node.hcl, which the configuration may not read", path)
	}
	if err == nil && (!info.Mode().IsRegular() || info.Size() > most) {
		err = fmt.Errorf("%s is not a regular file of at most %d KiB", path, most>>10)
	}
	if err != nil {
		f.Close()
		return nil, nil, err
	}
	return f, info, nil
}

// readFile reads what openFile opens.
func readFile(path string, most int64) ([]byte, fs.FileInfo, error) {
	f, info, err := openFile(path, most)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, most))
	return text, info, err
}

// page is a list of targets at a URL, in JSON.
type page struct{ client }

func (p page) watch(ctx context.Context, update func(listing)) error {
	defer p.http.CloseIdleConnections()
	var body bytes.Buffer
	var parsed []byte
	var condition []string
	for {
		asking, cancel := context.WithTimeout(ctx, answerMax)
		resp, err := p.get(asking, p.Address, condition...)
		if err == nil {
			err = outgoing.ReadBody(resp, &body, p.most)
		}
		if cancel(); err != nil {
			return err
		}
		if resp.StatusCode == http.StatusOK {
			if parsed == nil || !bytes.Equal(body.Bytes(), parsed) {
				members, err := parseTargets(body.Bytes(), false)
				if err != nil {
					return err
				}
				parsed = bytes.Clone(body.Bytes())
				update(listingOf(members, "its list has no target"))
			}
			if condition = nil; resp.Header.Get("ETag") != "" {
				condition = []string{"If-None-Match", resp.Header.Get("ETag")}
			}
		}
		if !watch.Next(ctx, time.After(p.Access.Interval)) {
			return ctx.Err()
		}
	}
}
