# shellcheck shell=bash disable=SC2154
# Postfix and Dovecot pass their checks, serve a client, and log its address.
guide=guides/tcp-udp.md

image_with bookworm postfix dovecot-imapd openssl
host mail 198.18.7.21
put mail /etc/dovecot/dovecot.conf <<-END
	protocols = imap
	ssl = no
	disable_plaintext_auth = no
	mail_location = maildir:/tmp/mail
	$(setting $guide Dovecot)
	passdb {
	  driver = static
	  args = password=secret
	}
	userdb {
	  driver = static
	  args = uid=nobody gid=nogroup
	}
	service imap-login {
	  inet_listener imap {
	    $(setting $guide 'each `inet_listener` of Dovecot')
	  }
	}
END
on mail "postconf myhostname=mail.test mydestination=mail.test alias_maps= inet_protocols=ipv4 smtpd_peername_lookup=no '$(setting $guide Postfix)'"
on mail systemctl start postfix@- dovecot

image
pair "$(shown $guide 'Mail servers that see their clients')"
printf 'Subject: test\r\n\r\nhello\r\n' | client --max-time 20 --mail-from a@mail.test --mail-rcpt root@mail.test -T - "smtp://$vip"
client --max-time 20 -u someone:secret "imap://$vip/" | grep INBOX
await on mail "journalctl -t postfix/smtpd | grep 'client=.*\[$client_address\]'"
await on mail "journalctl -t dovecot | grep 'Login: .*rip=$client_address,'"
await on lb1 skein status
