package session

import (
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/skeinlb/skein/internal/base/logline"
	"github.com/skeinlb/skein/node/service"
)

// ServeLong makes this process one that serves, and does not wait for whoever reads its standard error, nor ends with him.
func (c *Session) ServeLong() {
	if c.Log != nil {
		return
	}
	signal.Ignore(syscall.SIGPIPE) // the runtime would end the process that writes to standard error after its reader has gone
	// Until the command listens for SIGHUP, and after that, it would end the process. Unlike an ignored signal, this is not inherited by hooks.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	c.Log = logline.New(logline.ToJournal(c.ErrOut))
	c.ErrOut = c.Log
	log.SetOutput(c.Log) // net/http's
}

// EndLog waits a moment for the last lines to be read.
func (c *Session) EndLog() {
	if c.Log != nil {
		c.Log.Close(service.LastLines)
	}
}
