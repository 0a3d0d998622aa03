# shellcheck shell=bash disable=SC2154
# A pair behind ufw, and one behind firewalld, opens only the manual's ports. It serves through a
# reload of the firewall, a switchover and a crash.
page=reference/ports.md heading='Ports and firewall'
image_with bookworm ufw firewalld

behind_firewall() {
	pair "$(site)" "$1"
	await serves
	on lb1 systemd-run python3 -m http.server -d /var/empty 8000
	await on lb1 'ss -Hltn sport 8000 | grep .'
	! client http://198.18.7.1:8000/ 2>/dev/null || fail "the firewall blocks nothing"
	for name in lb1 lb2; do on $name "$2"; done
	await on lb1 skein status
	switch_over public
	serves || fail "the site is not served after a switchover"
	await on lb1 skein status
	survives_a_crash
	destroy "${hosts[0]}"
}
behind_firewall "ufw --force enable; $(shown $page "$heading" 1)" 'ufw reload'
behind_firewall "systemctl start firewalld; $(shown $page "$heading" 2)" 'firewall-cmd --reload'
