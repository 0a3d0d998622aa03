list "office" { cidrs = ["203.0.113.0/24"] }
list "abuse" { cidrs = ["192.0.2.128/25"] }
frontend "sites" { deny = "abuse" }

site "shop.example.com" {
  certificates = "*"
  route "/api/*" { split = { blue = 50, green = 50 } }
  rule "/admin/*" { allow = "office" }
  servers = ["198.51.100.21:8080", "198.51.100.22:8080"]
}

site "http://blog.test" {
  servers = ["198.51.100.24:8080", "198.51.100.23:8080"]
  max_body = "1MiB"
}

backend "blue" {
  server "b1" { address = "198.51.100.31:8080" }
}

backend "green" {
  server "g1" { address = "198.51.100.41:8080" }
}
