acme {
  profile      = "classic"
  post_quantum = "mldsa"
  directory    = "https://ca.example.net/directory"
}

frontend "shop" {
  bind         = ["127.0.0.1"]
  http         = 80
  https        = 443
  certificates = ["acme:www.example.com,shop.example.com"]
  backend      = "shop"
}

backend "shop" {
  server "s1" { address = "198.51.100.21:8080" }
}
