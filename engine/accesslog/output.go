package accesslog

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/skeinlb/skein/internal/base/privsep"
)

// output is where lines go. It belongs to the writer.
type output struct {
	log  *Log
	to   string // what is open; "": nothing
	file *os.File
	conn net.Conn
	torn bool // The last write ended within a line. That outlasts the close that follows each error.
	buf  []byte
}

// localSyslog is where a host's syslog daemon listens.
const localSyslog = "/dev/log"

// patience bounds how long a syslog daemon is waited for.
const patience = time.Second

// open makes o write to a destination; it does nothing when it does already.
func (o *output) open(to string) error {
	if o.to == to {
		return nil
	}
	o.close()
	var err error
	remote, isRemote := strings.CutPrefix(to, "syslog://")
	switch {
	case to == "stdout":
		o.file = os.Stdout
	case to == "syslog":
		o.conn, err = net.Dial("unixgram", localSyslog)
	case isRemote:
		o.conn, err = net.Dial("udp", remote)
	default:
		o.file, err = privsep.OpenLog(to)
	}
	if err != nil {
		return fmt.Errorf("open the access log: %w", err)
	}
	o.to = to
	return nil
}

// close lets go of what is open.
func (o *output) close() {
	if o.file != nil && o.file != os.Stdout {
		_ = o.file.Close() // every write was answered for
	}
	if o.conn != nil {
		_ = o.conn.Close()
	}
	o.file, o.conn, o.to = nil, nil, ""
}

// write writes whole lines and returns how many of them have arrived.
func (o *output) write(b []byte, from sender) (lines int, err error) {
	if o.conn != nil {
		return o.send(b, from)
	}
	if o.torn = o.torn && !isEmpty(o.file); o.torn {
		b = append([]byte{'\n'}, b...)
	}
	n, err := o.file.Write(b)
	lines = bytes.Count(b[:n], []byte{'\n'})
	if o.torn && n > 0 {
		lines--
	}
	if n > 0 {
		o.torn = b[n-1] != '\n'
	}
	if err != nil {
		return lines, fmt.Errorf("write the access log: %w", err)
	}
	return lines, nil
}

func isEmpty(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode().IsRegular() && info.Size() == 0
}

// sendOne connects again if the local daemon has made its socket anew, as syslog(3) does.
func (o *output) sendOne(message []byte) error {
	_, err := o.conn.Write(message)
	if o.to != "syslog" || !errors.Is(err, syscall.ECONNREFUSED) {
		return err
	}
	conn, again := net.Dial("unixgram", o.conn.RemoteAddr().String())
	if again != nil {
		return err
	}
	_ = o.conn.Close() // It has no unsent data.
	o.conn = conn
	if err = conn.SetWriteDeadline(time.Now().Add(patience)); err == nil {
		_, err = conn.Write(message)
	}
	return err
}

// send sends each line as a syslog message of its own.
func (o *output) send(b []byte, from sender) (lines int, err error) {
	now := time.Now()
	head := from.appendHeader(o.buf[:0], now, o.log.node, o.log.pid)
	if err := o.conn.SetWriteDeadline(now.Add(patience)); err != nil {
		return 0, fmt.Errorf("write the access log: %w", err)
	}
	for len(b) > 0 {
		i := bytes.IndexByte(b, '\n')
		message := append(head, b[:i]...)
		b = b[i+1:]
		o.buf = message[:0]
		head = message[:len(head)]
		if err := o.sendOne(message); err != nil {
			if errors.Is(err, syscall.EMSGSIZE) || errors.Is(err, syscall.ECONNREFUSED) {
				continue // this one is lost; the next may be shorter, or somebody may listen again
			}
			return lines, fmt.Errorf("write the access log to %s: %w", o.to, err)
		}
		lines++
	}
	return lines, nil
}
