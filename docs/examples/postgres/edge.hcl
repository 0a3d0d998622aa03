vip "db" {
  address = "198.51.100.11/24"
}

frontend "write" {
  vip     = "db"
  tcp     = 5432
  backend = "primary"
}

frontend "read" {
  vip     = "db"
  tcp     = 5433
  backend = "standbys"
}

backend "primary" {
  balance = "single"
  on_down = "close"
  timeouts { tunnel = "8h" }
  check "postgres" {
    role     = "primary"
    user     = "skein"
    password = "only-for-checks"
    interval = "1s"
  }
  server "pg1" { address = "198.51.100.31:5432" }
  server "pg2" { address = "198.51.100.32:5432" }
}

backend "standbys" {
  timeouts { tunnel = "8h" }
  check "postgres" {
    role     = "standby"
    user     = "skein"
    password = "only-for-checks"
  }
  server "pg1" { address = "198.51.100.31:5432" }
  server "pg2" { address = "198.51.100.32:5432" }
}
