log { to = "stdout" }

%top%

site "www.example.com:8205" {
  bind         = "127.0.0.1"
  certificates = "ecdsa"
  servers      = "%prefix%%server%"
  %site%
}
