acme {
  contact = "ops@mail.example.com"
  dns "rfc2136" {
    server   = "198.51.100.53"
    key_name = "skein"
    key      = "c2VjcmV0"
    zone     = "example.com"
  }
}
frontend "shop" {
  bind         = "192.0.2.10"
  https        = 443
  certificates = ["acme:*.example.com,example.com"]
  backend      = "shop"
}
backend "shop" {
  server "s1" { address = "198.51.100.21:8080" }
}
