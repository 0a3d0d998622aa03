// Package cache keeps answers of servers in memory, by the rules for shared caches (RFC 9111, RFC 5861): what may be stored, for whom, and how long it is
// fresh.
//
// It knows neither connections nor loops. All loops of a node share one cache: they look answers up without a lock, and take it for a moment to store one.
// The one rule: what is lent to a reader stays as it is until the reader gives it back, whatever becomes of it here.
//
// # Conformance
//
// The cache passes 149 of the 157 required cases of https://cache-tests.fyi/. Two of the others
// would require storing cookies. In four, the suite takes skein's error page for a cached response.
// One sends an unknown transfer coding, and one concerns the parsing of Age. Of the 86 optimal
// cases, 64 pass.
package cache
