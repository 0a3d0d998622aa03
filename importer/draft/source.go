package draft

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
)

// File is a configuration file of another program, as text.
type File struct {
	Name string
	Text string
}

// Options are what the files do not say.
type Options struct {
	Sites    bool                        // The result is a directory with one file for each site of nginx.
	Node     bool                        // The result has whole files for node.hcl, which load certificates and secrets.
	VRRP     bool                        // The VIPs join the groups of keepalived.
	Members  []netip.Addr                // the hosts, in the order of their files of keepalived
	Version  string                      // of haproxy, "3.3": its defaults have changed; "": older than that
	Imported []string                    // The files of these programs are read, so skein replaces them.
	Env      func(string) (string, bool) // variables of the environment
	Read     func(path string) ([]byte, error)
	Glob     func(pattern string) []string // the files that a pattern names
	List     func(dir string) []string     // the files in a directory; nil: it is none

	Mode func(path string) (fs.FileMode, error) // of a file or directory of this host; nil: unknown
}

// Unreadable returns why Read has failed for a path.
func Unreadable(path string, err error) string {
	if errors.Is(err, fs.ErrNotExist) {
		return path + " is missing"
	}
	return err.Error()
}

// NotText is the error of Read for a file with a line that is no text.
type NotText struct {
	File  string
	Line  int
	Cause error
}

func (e *NotText) Error() string { return fmt.Sprintf("%s: line %d %v", e.File, e.Line, e.Cause) }

// Servable returns the error of Read for a file that is only served, and so may have any content.
func Servable(err error) error {
	if errors.As(err, new(*NotText)) {
		return nil
	}
	return err
}

// WayToRead returns what to do about a file of patterns that Read has failed for.
func WayToRead(err error) string {
	if errors.Is(err, fs.ErrNotExist) {
		return "import on the host that has it, or put it into the directory of the configuration"
	}
	if errors.As(err, new(*NotText)) {
		return "convert the file, and import again"
	}
	return "for addresses, write a `list` with `file`, and use it with `in_list` or `deny`"
}
