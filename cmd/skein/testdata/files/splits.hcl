site "http://shop.example.com" {
  split = { blue = 100, green = 0 }
}

site "http://wiki.example.com" {
  split = { blue = 2, red = 1, green = 0 }
  route "/api/*" { split = { blue = 1, green = 1 } }
}

backend "blue" { servers = "198.51.100.21:8080" }
backend "green" { servers = "198.51.100.22:8080" }
backend "red" { servers = "198.51.100.23:8080" }
