package draft

// HAProxy and nginx have these differences in TLS in common.
var (
	ClientCiphers = Caveat{
		Why: "clients need ECDHE with AES-GCM or ChaCha20, and this list also permits older ciphers",
		Way: "write `tls_options { profile = \"old\" }` for clients from before 2014",
	}
	ServerCiphers = Caveat{
		Why: "skein offers servers its own ciphers, and this list permits older ones",
		Way: "write `profile = \"old\"` in the backend's `tls` block if a server needs them",
	}
	Tickets   = Caveat{Why: "skein always issues TLS session tickets, with a new key every 8 hours"}
	EarlyData = Caveat{Why: "skein accepts no early data (0-RTT), so a resumed visit takes one more round trip"}
	QUICRetry = Caveat{Why: "skein sends QUIC Retry packets only while many handshakes are open"}
)

// OldCiphers matches a list of OpenSSL that asks for a cipher without forward secrecy or without
// authenticated encryption. Defaults such as HIGH do not count: they show no need for one.
var OldCiphers = Pattern(`(^|[ :])((\w+-)*(AES\d+|CBC3|RC4)-(SHA|MD5)|AES\d+-GCM|RSA\+)|SECLEVEL=0`)
