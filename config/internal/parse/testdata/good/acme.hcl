acme {
  directory = "https://ca.example.net/acme/directory"
  contact   = ["ops@mail.example.com", "mailto:ann@mail.example.com"]
  profile   = "shortlived"
  ca        = <<EOT
-----BEGIN CERTIFICATE-----
MIIBiTCCAS+gAwIBAgIUFLQ+AkzM6dPZffWCFIgd+Bp3QH0wCgYIKoZIzj0EAwIw
GTEXMBUGA1UEAwwOY2EuZXhhbXBsZS5uZXQwIBcNMjYxMjIyMTgxNzQ3WhgPMjEy
NjExMjgxODE3NDdaMBkxFzAVBgNVBAMMDmNhLmV4YW1wbGUubmV0MFkwEwYHKoZI
zj0CAQYIKoZIzj0DAQcDQgAEPWcSdy3Fo3YAatCcTrErlK52lEqrrFEDGVNWiwZJ
vpB0wrd1xc3wwlWFvE0JfX92Wf6bDK7QWQd6jEiUb7UuzKNTMFEwHQYDVR0OBBYE
FApyLQQR81NhPKYUHiE8Q0mAWE0AMB8GA1UdIwQYMBaAFApyLQQR81NhPKYUHiE8
Q0mAWE0AMA8GA1UdEwEB/wQFMAMBAf8wCgYIKoZIzj0EAwIDSAAwRQIgZrsPRjZg
iB6/QY6EgpsUpU6lIy3kZlea7R1Y86uM7bwCIQDyPBBDz1vVzY3+24MGeoMN/rck
d2saYRRYp6kzSu+w2g==
-----END CERTIFICATE-----
EOT
  external_account {
    id  = "kid-1"
    key = "c2VjcmV0IG9mIHRoZSBhdXRob3JpdHk="
  }
}
frontend "shop" {
  bind         = ["192.0.2.10"]
  http         = 80
  https        = 443
  certificates = ["acme:www.Example.com, shop.example.com", "imported", "acme:192.0.2.10", "acme:[2001:DB8::0:1]", "acme:bücher.example."]
  backend      = "shop"
}
backend "shop" {
  server "s1" { address = "198.51.100.21:8080" }
}
