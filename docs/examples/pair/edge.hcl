vip "public" { address = "198.51.100.10/24" }

site "http://198.51.100.10" {
  servers = ["198.51.100.21:8080", "198.51.100.22:8080"]
  check "http" { path = "/healthz" }
}
