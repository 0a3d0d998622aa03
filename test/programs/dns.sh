# shellcheck shell=bash disable=SC2154
# Unbound and PowerDNS Recursor answer one client address and refuse another, over UDP and TCP, also
# after a switchover. They can do so only if every query names its client.
guide=guides/tcp-udp.md refused_client=198.18.7.99
ip -n "$net" address add $refused_client/24 dev br0

image_with bookworm unbound pdns-recursor
host unbound 198.18.7.21
put unbound /etc/unbound/unbound.conf <<-END
	server:
	  interface: 198.18.7.21
	  access-control: 198.18.7.0/24 allow
	  access-control: $refused_client/32 refuse
	  module-config: iterator
	  $(setting $guide Unbound)
END
on unbound systemd-run /usr/sbin/unbound -d -p
host recursor 198.18.7.22
put recursor /etc/powerdns/recursor.conf <<-END
	local-address=198.18.7.22
	allow-from=198.18.7.0/24, !$refused_client
	security-poll-suffix=
	dnssec=off
	$(setting $guide 'PowerDNS Recursor')
END
on recursor systemd-run /usr/sbin/pdns_recursor --socket-dir=/run

image
pair "$(shown $guide 'DNS servers that see their clients')"
# resolves FROM FLAG reports whether a query from that address gets an answer.
resolves() { [ "$(in_client dig -b "$1" "$2" +short +tries=1 +time=2 @$vip localhost)" = 127.0.0.1 ]; }
for _ in 1 2; do
	for transport in +notcp +tcp; do
		for _ in 1 2 3 4; do # The servers take turns.
			resolves $client_address $transport || fail "a query with $transport gets no answer"
		done
		for _ in 1 2; do
			! resolves $refused_client $transport || fail "a server does not see the client of a query with $transport"
		done
	done
	await on lb1 skein status
	switch_over dns
done
ip -n "$net" address del $refused_client/24 dev br0
