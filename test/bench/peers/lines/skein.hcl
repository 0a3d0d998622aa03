frontend "near" {
  bind         = "%proxy%"
  https        = 8200
  http3        = true
  certificates = "ecdsa"
  backend      = "near"
}

frontend "far" {
  bind         = "%proxy%"
  https        = 8201
  certificates = "ecdsa"
  backend      = "far"
}

backend "near" {
  server "site" { address = "127.0.0.1:8000" }
}

backend "far" {
  http2 = true
  check "none" {}
  server "site" { address = "%far%:8000" }
}
