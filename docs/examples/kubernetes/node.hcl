members       = ["198.51.100.1", "198.51.100.2", "198.51.100.3"]
secret_file   = "/etc/skein/cluster.secret"
configuration = "/etc/skein/control-plane.hcl"
