package service

import (
	"os"
	"os/signal"
)

// OnSignal calls f for each of these signals, one at a time, until the function that it returns is
// called.
func OnSignal(f func(os.Signal), signals ...os.Signal) (stop func()) {
	came := make(chan os.Signal, 8) // none is lost behind several of another kind
	signal.Notify(came, signals...)
	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-done:
				return
			case sig := <-came:
				f(sig)
			}
		}
	}()
	return func() {
		signal.Stop(came)
		close(done)
		<-ended
	}
}
