package healthcheck

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/fastcgi"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// programProbe asks a program that speaks FastCGI as httpProbe asks others. Its path is the program's own, as php-fpm wants it of ping.path.
func programProbe(addr netip.AddrPort, t Target) probe {
	check := t.Check
	question := appendQuestion(nil, addr, check)
	return talkProbe(addr, t, func(c net.Conn, _ *config.Check) (string, error) {
		var q h1.Request
		if e := q.Parse(question, h1.Limits{}); e != h1.OK {
			return "", malformed(e)
		}
		a := fastcgi.Asked{Root: []byte(t.FastCGI.Root), Own: t.FastCGI.Given, Length: -1, Protocol: "HTTP/1.1", Secure: t.TLS != nil}
		a.Script, a.Info = programOf(string(q.Path), t.FastCGI)
		if q.Body == h1.Length {
			a.Length = q.Length
		}
		secure, is := c.(*tls.Conn)
		if is {
			if err := secure.Handshake(); err != nil {
				return "", err
			}
		}
		if at, ok := c.LocalAddr().(*net.TCPAddr); ok {
			a.Client = at.AddrPort()
		} else {
			a.Client = netip.MustParseAddrPort("127.0.0.1:0")
		}
		ask := fastcgi.AppendParams(fastcgi.AppendBegin(nil, false), fastcgi.AppendRequest(nil, &q, &a))
		if _, err := c.Write(fastcgi.AppendBody(ask, []byte(check.Send), true)); err != nil {
			return "", err
		}
		return hear(c, check)
	})
}

// programOf takes a path apart: the program, and what follows it.
func programOf(path string, f *config.FastCGI) (script, info []byte) {
	if end := strings.Index(path+"/", f.Ending()+"/"); end > 0 && !f.NoScripts {
		end += len(f.Ending())
		return []byte(path[:end]), []byte(path[end:])
	}
	if strings.HasSuffix(path, "/") {
		path += f.Index
	}
	return []byte(path), nil
}

// hear judges what a program says.
func hear(c io.Reader, check *config.Check) (string, error) {
	var r fastcgi.Reader
	var said []byte
	b := make([]byte, 16<<10)
	var err error // of the last read, which may have brought the rest of the answer too
	for !r.Over && len(said) < maxBody+h1.MaxServerHead {
		if err != nil {
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return "", err
		}
		var n int
		n, err = c.Read(b)
		more, ok := r.Read(b[:n])
		if !ok && !r.Over {
			return "", errors.New("the response is not FastCGI")
		}
		said = append(said, more...)
	}
	text, n, ok := fastcgi.AppendHead(nil, said, r.Over, check.Method == "HEAD")
	switch {
	case r.Refused:
		return "", errors.New("the program is overloaded")
	case !ok || n == 0:
		return "", malformed(h1.BadStatusLine)
	}
	var p h1.Response
	if _, err := readHead(bytes.NewReader(text), &p, check.Method == "HEAD"); err != nil {
		return "", err
	}
	return judge(&p, bytes.NewReader(said[n:]), check.Expect)
}
