vip "public" { address = "198.51.100.10/24" }

site "wiki.internal" { servers = "198.51.100.23:3000" }

site "git.internal" { servers = "198.51.100.23:3001" }
