package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"os"
	"runtime"
	"strconv"

	"github.com/skeinlb/skein/test/bench/load"
)

// roles are what this program does in processes of its own.
var roles = map[string]func(args []string) error{
	"origin": func(args []string) error {
		port, err := strconv.Atoi(args[0])
		if err != nil {
			return err
		}
		// The server of HTTP keeps one of Go's processors while it waits. Without another one, that of
		// gRPC would run only when the runtime preempts it, every 10 ms.
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1)
		failed := make(chan error, 2)
		go func() { failed <- load.ServeGRPC(fmt.Sprintf("127.0.0.1:%d", grpcPort), grpcBytes) }()
		go func() { failed <- load.Serve(port, func() { fmt.Println("ready") }) }()
		return <-failed
	},
	"relay": func(args []string) error {
		port, err := strconv.Atoi(args[0])
		if err != nil {
			return err
		}
		return load.Relay(port, loopback(originPort))
	},
	"udp-origin": func([]string) error { return load.EchoDatagrams(loopback(originPort)) },
	"udp-relay": func(args []string) error {
		return load.RelayDatagrams(loopback(floorPort), loopback(originPort), args[0] == "true")
	},
	"http-origin": func(args []string) error {
		port, err := strconv.Atoi(args[0])
		if err != nil {
			return err
		}
		return load.Serve(port, func() {})
	},
	"messages":       func([]string) error { return load.ServeMessages(loopback(messagesPort).String()) },
	"closing-origin": serveClosing,
	"visitors":       playVisitors,
	"load": func([]string) error {
		var j load.Job
		if err := json.NewDecoder(os.Stdin).Decode(&j); err != nil {
			return err
		}
		r, err := load.Run(j)
		if err != nil {
			return err
		}
		return json.NewEncoder(os.Stdout).Encode(r)
	},
	"hold": func([]string) error { // the job, and the end of input to ask once more and say how many are gone
		var j load.Job
		in := json.NewDecoder(os.Stdin)
		if err := in.Decode(&j); err != nil {
			return err
		}
		return load.Hold(j, func(ask func(int) error) error {
			fmt.Println("ready")
			_, err := io.Copy(io.Discard, os.Stdin)
			if err != nil {
				return err
			}
			gone := 0
			for i := range j.Conns {
				if ask(i) != nil {
					gone++
				}
			}
			fmt.Println(gone)
			return nil
		})
	},
}

func loopback(port int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(port))
}
