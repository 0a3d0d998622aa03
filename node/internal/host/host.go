// Package host runs the programs that one host adds to its node: hooks, which hear what happens, and checks, which say whether the host is fit.
//
// It knows no cluster: it is told what happened, and tells what it found. The one rule: nothing waits for a program. Each has a time limit,
// and what it is told waits in a bounded queue.
package host
