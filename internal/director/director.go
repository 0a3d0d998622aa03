// Package director passes the packets for one address to several nodes, with an eBPF program.
package director
