vip "api" { address = "198.51.100.10/24" }

frontend "api" {
  vip     = "api"
  tcp     = 6443
  backend = "api"
}

backend "api" {
  on_down = "close"
  timeouts { tunnel = "4h" }

  check "http" {
    path     = "/readyz"
    tls      = true
    interval = "3s"
    timeout  = "3s"
  }

  server "cp1" { address = "198.51.100.1:6443" }
  server "cp2" { address = "198.51.100.2:6443" }
  server "cp3" { address = "198.51.100.3:6443" }
}
