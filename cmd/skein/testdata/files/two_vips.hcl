vip "public" { address = "192.0.2.10/24" }
vip "office" { address = "192.0.2.11/24" }

site "shop.internal" {
  vip     = "public"
  servers = "198.51.100.21:80"
  route "sorry" {
    when = !has_servers("shop.internal", 1)
    respond { status = 503 }
  }
}

site "http://wiki.test" {
  vip     = "office"
  servers = "198.51.100.22:80"
}

site "http://both.test" {
  vip     = ["public", "office"]
  servers = "198.51.100.23:80"
}
