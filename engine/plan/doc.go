// Package plan is a configuration compiled for the loops: routes as closures and tables, replies as bytes, servers as numbers.
//
// It opens no socket and decides no health. A Plan is immutable; what changes while it serves (health, admin state, counters) is
// in each server's Live, which outlives the plan: the next plan takes it over. The one rule: what a request needs was computed
// by Compile, so that serving it takes no lock and allocates nothing. Only a new combination of
// a route and rules is compiled by its first request: see variants.
//
// It is not meant for other programs.
//
// # Lagging servers
//
// A response is good if its status is below 400 and it begins within 1 s. Most 4xx responses count
// neither way. A server lags after five requests without a good response, if another server has
// given five good ones meanwhile. The rule sends no check, and the remaining failures still show in
// status and in messages.
//
//   - If the other server also fails or is slow at times, it takes more than five. If half of its
//     responses are bad, neither server is marked.
//   - A server that is merely slow loses no requests to one that has sent a 429 or 5xx in the last
//     minute.
//   - A server that has always been slow is not marked, so a new process does not avoid it. One
//     that used to be quick gets its share back after at most 300 slow responses.
//   - If a whole site has just turned slow, the rule can favour a server that quickly sends an
//     error page with the status 200.
package plan
