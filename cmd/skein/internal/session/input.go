package session

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	xterm "golang.org/x/term"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/admin/inputfile"
	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/plaintext"
	"github.com/skeinlb/skein/state/cert"
)

// AskSecret asks for a line that is not shown.
func (c *Session) AskSecret(question string) (string, error) {
	f, ok := c.In.(*os.File)
	if !ok || !c.InTTY {
		return "", advice.Errorf("give it with --passphrase-file FILE", "a passphrase is needed, and there is no terminal to ask for it")
	}
	fmt.Fprint(c.ErrOut, question)
	b, err := xterm.ReadPassword(int(f.Fd()))
	fmt.Fprintln(c.ErrOut)
	if err != nil {
		return "", advice.Explain(fmt.Errorf("read the passphrase: %w", err))
	}
	return string(b), nil
}

// readRoots reads the file of --ca-file, in any form in which certificates are imported.
func (c *Session) readRoots() (*x509.CertPool, error) {
	text, err := inputfile.Read(c.CAFile)
	if err != nil {
		return nil, advice.Explain(fmt.Errorf("read the CA: %w", err))
	}
	roots := x509.NewCertPool()
	asItIs := roots.AppendCertsFromPEM(text) // also of a large store with one damaged entry
	file := cert.File{Name: c.CAFile, PEM: text}
	if !roots.AppendCertsFromPEM(file.Plain()) && !asItIs {
		return nil, advice.Errorf("copy cluster/ca.crt from the data_dir of a node", "read the CA: %s holds no certificate", c.CAFile)
	}
	return roots, nil
}

// readUserToken reads the file of --token-file.
func (c *Session) readUserToken() (string, error) {
	text, err := inputfile.Read(c.tokenAt)
	if err != nil {
		return "", advice.Explain(fmt.Errorf("read the token: %w", err))
	}
	token := strings.TrimSpace(FirstLine(text))
	if !api.IsToken(token) {
		return "", advice.Errorf("`skein user token NAME` prints a token", "there is no token in %s", c.tokenAt)
	}
	return token, nil
}

// ReadFile reads FILE, which may be a directory; "-" is standard input. It returns the name for
// messages.
func (c *Session) ReadFile(path string) (name string, text []byte, err error) {
	if path != "-" && inputfile.IsDirectory(path) {
		if text, err = inputfile.ReadDirectory(path); err != nil {
			return path, nil, advice.Explain(fmt.Errorf("read the configuration: %w", err))
		}
		return path, text, nil
	}
	return c.ReadText(path, "configuration")
}

// ReadText is readFile for any text that is what says.
func (c *Session) ReadText(path, what string) (name string, text []byte, err error) {
	if path == "-" {
		text, err = io.ReadAll(io.LimitReader(c.In, config.MaxSize+1))
		name = "stdin"
		switch {
		case err != nil:
		case len(text) > config.MaxSize:
			err = fmt.Errorf("%s is larger than %d MiB", name, config.MaxSize>>20)
		case len(bytes.TrimSpace(text)) == 0: // whatever was to write it has failed; `apply -` would take everything away
			return name, nil, advice.Errorf("for an empty configuration, give an empty file", "read the %s: standard input is empty", what)
		}
	} else {
		text, err = inputfile.Read(path)
		name = path
	}
	if err != nil {
		return name, nil, advice.Explain(fmt.Errorf("read the %s: %w", what, err))
	}
	return name, text, nil
}

// ReadImported reads a file that a configuration names, if it is not too large for one.
func ReadImported(path string) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a file", path)
	case info.Size() > config.MaxSize:
		return nil, fmt.Errorf("%s is larger than %d MiB", path, config.MaxSize>>20)
	}
	return os.ReadFile(path)
}

// readUserCertificate reads the file of --cert-file.
func (c *Session) readUserCertificate() (tls.Certificate, error) {
	const hint = "`skein user cert NAME FILE` creates one"
	text, err := inputfile.Read(c.certAt)
	if err != nil {
		return tls.Certificate{}, advice.Explain(fmt.Errorf("read the client certificate: %w", err))
	}
	text = plaintext.UTF8(text)
	pair, err := tls.X509KeyPair(text, text)
	switch {
	case err != nil:
		return pair, advice.Errorf(hint, "there is no certificate with its private key in %s", c.certAt)
	case !pair.Leaf.NotAfter.After(c.Now()):
		return pair, &term.Error{Code: term.ExitUnreachable, Hint: hint, What: fmt.Sprintf("the certificate in %s expired on %s", c.certAt, pair.Leaf.NotAfter.Format(time.DateTime))}
	}
	return pair, nil
}
