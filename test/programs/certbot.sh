# shellcheck shell=bash disable=SC2154
# Certbot on lb1 orders a certificate from Pebble, and renews it while lb2 is active. Strangers ask
# for challenges while it does not listen, which must neither fail an order nor raise an alarm.
guide=guides/https.md heading='From Certbot, or other files' name=shop.example.com

image_with bookworm certbot pebble openssl
host ca 198.18.7.3
echo "$vip $name" >>"$work/ca/etc/hosts"
put ca /pebble.json <<<'{"pebble": {"listenAddress": "198.18.7.3:14000", "certificate": "/ca.crt", "privateKey": "/ca.key", "httpPort": 80, "tlsPort": 443}}'
on ca openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=ca -addext subjectAltName=IP:198.18.7.3 -keyout /ca.key -out /ca.crt 2>/dev/null
on ca systemd-run -E PEBBLE_VA_NOSLEEP=1 -E PEBBLE_WFE_NONCEREJECT=0 -E PEBBLE_AUTHZREUSE=0 pebble -config /pebble.json

secure=$(site | sed 1q && shown $guide "$heading" 2 | sed "s/198.18.7.21/$web/")
pair "$(sed "/certificates/d; s,\"$name\",\"http://$name\"," <<<"$secure")"
cp "$work/ca/ca.crt" "$work/lb1"
put lb1 /etc/letsencrypt/cli.ini <<-END
	server = https://198.18.7.3:14000/dir
	non-interactive = true
	agree-tos = true
	register-unsafely-without-email = true
END
strangers() {
	for _ in 1 2 3 4 5; do client --max-time 10 -o /dev/null -H "Host: $name" "http://$vip/.well-known/acme-challenge/stray"; done
	await on lb1 "skein server list | grep '8888.* down'"
	on lb1 skein status
}
serves_the_file() {
	in_client openssl s_client -connect $vip:443 -servername $name </dev/null 2>/dev/null | openssl x509 |
		cmp - <(on lb1 "cat /etc/letsencrypt/live/$name/cert.pem")
}

strangers
on lb1 "REQUESTS_CA_BUNDLE=/ca.crt $(shown $guide "$heading" 3)"
shown $guide "$heading" 1 >>"$work/lb1/etc/skein/node.hcl"
reload "$secure"
await serves_the_file

[ "$(standby)" = lb1 ] || switch_over public
strangers
on lb1 REQUESTS_CA_BUNDLE=/ca.crt certbot renew --force-renewal --no-random-sleep-on-renew
await serves_the_file
on lb1 skein status
