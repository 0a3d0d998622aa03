// Package contain decides whether an event loop may survive a panic.
//
// A loop survives by forgetting all that it owns. That repairs nothing that it shares with other
// goroutines. So the one rule is: every function on the stack must work on the loop's own data.
package contain

import (
	"path"
	"runtime"
	"slices"
	"strings"
)

// Module begins the names of skein's functions.
const Module = "github.com/skeinlb/skein/"

// OwnedByLoop lists the packages in which a panic is contained. The exceptions are the beginnings
// of names of files or functions. They take a shared lock, keep a descriptor or a reference into
// the cache in a variable, or change what outlasts the restart. A test demands one for each lock.
// A package that is all shared state, such as engine/internal/accounts, is not listed.
var OwnedByLoop = map[string][]string{
	"engine/accesslog":               nil,
	"engine/balance":                 nil,
	"internal/proto/h1":              nil,
	"engine/internal/affinity":       nil,
	"engine/internal/auth":           nil,
	"engine/internal/breaker":        nil,
	"engine/internal/cache":          {"arena", "cache.go", "fetch.go", "object.go", "removals.go"},
	"engine/internal/coding":         nil,
	"engine/internal/contain/inject": nil,
	"engine/internal/counter":        {"counter.go"},
	"engine/internal/exchange":       {"contain.go", "(*dueQueues).", "(*cached).renew", "(*cached).validated", "(*cached).covers"},
	"engine/internal/files":          {"AsNobody", "AsSelf"},
	"engine/internal/h2":             nil,
	"engine/internal/hello":          nil,
	"engine/internal/jwt":            {"withdrawn.go"},
	"engine/internal/matcher":        {"cache.go"},
	"engine/internal/message":        nil,
	"engine/internal/reading":        nil,
	"engine/internal/traces":         nil,
	"engine/plan":                    {"bandwidth.go", "limit", "outlier.go", "retry.go", "roster.go", "single.go", "(*Server).Acquire"},
	"engine/proxy":                   {"datagram", "transfer.go", "contain.go"},
	"engine/tlsterm":                 {"handshake.go", "(*Handshakes)."},
	"engine/admission":               nil,
	"internal/base/finalslash":       nil,
	"internal/base/variable":         nil,
	"internal/config":                nil,
	"internal/escape":                nil,
	"internal/proto/fastcgi":         nil,
	"internal/proto/proxyproto":      nil,
	"engine/sample":                  nil,
}

// Owned reports whether a function works only on the data of the loop that calls it. Its name is
// that of a stack trace, as in "(*Worker).link".
func Owned(pkg, file, function string) bool {
	exceptions, listed := OwnedByLoop[pkg]
	return listed && !slices.ContainsFunc(exceptions, func(e string) bool {
		return strings.HasPrefix(function, e) || strings.HasPrefix(path.Base(file), e)
	})
}

// loopCalls are the functions of the loop that call handlers. Between them it is consistent.
var loopCalls = []string{"(*Loop).serve", "(*Loop).runMail", "(*wheel).visit"}

// unawaited is the one function of the engine that is posted to a loop without a waiting caller.
const unawaited = "(*Worker).Carry"

// Possible reports whether all callers of the function from, up to the loop, are Owned. The control
// plane waits for the functions that it posts, and its packages are not listed.
func Possible(from string) bool {
	pcs := make([]uintptr, 256)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(1, pcs)])
	began := false
	for more := true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		name, ours := strings.CutPrefix(f.Function, Module)
		if !began || !ours {
			began = began || f.Function == from
			continue
		}
		pkg, name, _ := strings.Cut(name, ".")
		switch {
		case pkg == "engine/loop":
			return slices.Contains(loopCalls, name)
		case !Owned(pkg, f.File, name):
			return false
		case name == unawaited:
			return true
		}
	}
	return false
}
