vip "public" { address = "198.51.100.10/24" }

frontend "sites" { http3 = true }

site "blog.example.com" {
  files { root = "/var/www/wordpress" }
  fastcgi { root = "/var/www/wordpress" }
  servers     = "unix:/run/php/php-fpm.sock"
  max_body    = "64MiB"
  compression = ["zstd", "br", "gzip"]
  cache {}

  route "hidden" {
    when = matches(path, "^/wp-content/uploads/.*[.]php$") || one_of(path, ["/wp-config.php", "/xmlrpc.php"])
    respond { status = 403 }
  }
}
