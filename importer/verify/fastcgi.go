package verify

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
)

// This file is the recording server for FastCGI. That of the standard library hides most parameters.

// These are the types of records in the FastCGI specification.
const endRecord, paramsRecord, stdinRecord, stdoutRecord = 3, 4, 5, 6

type recordHeader struct {
	Version, Type uint8
	ID, Length    uint16
	Padding, _    uint8
}

// paramPrefix makes a parameter look like a header in an answer.
const paramPrefix = "Param-"

// unrecorded are the parameters that differ between any two connections, or are in the answer in
// another form.
var unrecorded = []string{"REMOTE_PORT", "SCRIPT_FILENAME"}

// ownHeaderParams come from headers, and are recorded under their own names, because skein derives
// them.
var ownHeaderParams = []string{"HTTP_CONTENT_LENGTH", "HTTP_CONTENT_TYPE", "HTTP_UPGRADE"}

// recordFastCGI responds to one request with its name and the parameters that it got.
func recordFastCGI(c io.ReadWriteCloser, name string) {
	defer func() { _ = c.Close() }()
	streams := map[uint8][]byte{}
	var h recordHeader
	for h.Type != stdinRecord || h.Length > 0 {
		if binary.Read(c, binary.BigEndian, &h) != nil {
			return
		}
		content := make([]byte, int(h.Length)+int(h.Padding))
		if _, err := io.ReadFull(c, content); err != nil {
			return
		}
		streams[h.Type] = append(streams[h.Type], content[:h.Length]...)
	}
	var out []byte
	add := func(kind uint8, content []byte) {
		out, _ = binary.Append(out, binary.BigEndian, recordHeader{Version: fastCGIVersion, Type: kind, ID: h.ID, Length: uint16(len(content))})
		out = append(out, content...)
	}
	add(stdoutRecord, []byte(programOutput(name, parseParams(streams[paramsRecord]), len(streams[stdinRecord]))))
	add(stdoutRecord, nil)
	add(endRecord, make([]byte, 8))
	_, _ = c.Write(out) // A failure shows in the client's answer.
}

// parseParams keeps the last value of each name, as PHP does.
func parseParams(b []byte) map[string]string {
	take := func(n int) []byte {
		part := b[:min(n, len(b))]
		b = b[len(part):]
		return part
	}
	length := func() int {
		switch {
		case len(b) == 0:
			return 0
		case len(b) >= 4 && b[0] >= 0x80:
			return int(binary.BigEndian.Uint32(take(4)) &^ (1 << 31))
		}
		return int(take(1)[0])
	}
	params := map[string]string{}
	for len(b) > 0 {
		ofName, ofValue := length(), length()
		name := string(take(ofName))
		params[name] = string(take(ofValue))
	}
	return params
}

func programOutput(name string, params map[string]string, body int) string {
	if !hasScript(params["SCRIPT_FILENAME"]) {
		return "Status: 404\r\n\r\n" // So does php-fpm, and no program runs.
	}
	h := http.Header{}
	for param, value := range params {
		switch header, isHeader := strings.CutPrefix(param, "HTTP_"); {
		case slices.Contains(unrecorded, param):
		case !isHeader || slices.Contains(ownHeaderParams, param):
			h[paramPrefix+param] = []string{value}
		case value != "":
			h.Set(strings.ReplaceAll(header, "_", "-"), value)
		}
	}
	return fmt.Sprintf("Content-Type: text/plain\r\nX-Server: %s\r\n\r\n%s %s by %s%s",
		name, params["REQUEST_METHOD"], params["REQUEST_URI"], path.Clean(params["SCRIPT_FILENAME"]), received(h, int64(body)))
}

// hasScript reports whether PHP finds a script: the file of that name, or one above it, for which
// the rest is PATH_INFO.
func hasScript(name string) bool {
	info, err := os.Stat(name)
	return err == nil && !info.IsDir() || errors.Is(err, syscall.ENOTDIR)
}
