//go:build e2e

package importer_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/skeinlb/skein/importer/standin"
)

// These files have what only a comparison of whole exchanges shows, and set few timeouts. So they
// also fail if a default of the engine changes, and the list of known differences does not.

func TestHeadersOfHAProxyReachTheSameResponses(t *testing.T) {
	t.Parallel()
	wantVerified(t, `defaults
		mode http
	frontend web
		bind :80
		http-response set-header Cache-Control max-age=86400
		http-response set-header X-Shop 1 if { src 192.0.2.0/24 }
		http-after-response set-header Access-Control-Allow-Origin *
		http-request redirect location /maintenance if { path_beg /shop }
		http-request auth if { path_beg /staff } !{ http_auth(staff) }
		use_backend api if { path_beg /api }
		default_backend app
	userlist staff
		user ann insecure-password secret
	backend api
		http-request set-header X-Forwarded-For %[src]
		http-after-response set-header X-Api 1
		compression algo gzip
		server a 127.0.0.1:9001
	backend app
		http-response add-header X-App 1
		http-request deny if { path_beg /private }
		server a 127.0.0.1:9002`, 0, map[string]int{" 0 opened, 0 with other differences": 1})
}

func TestHeadersOfNginxReachTheSameResponses(t *testing.T) {
	t.Parallel()
	users := filepath.Join(t.TempDir(), "users")
	must(t, os.WriteFile(users, []byte(standin.Htpasswd), 0o644))
	wantVerified(t, `server {
		listen 80;
		root /srv/site;
		charset utf-8;
		gzip on;
		client_max_body_size 10m;
		add_header Access-Control-Allow-Origin * always;
		add_header X-Fine 1;
		location / { try_files $uri $uri/ =404; }
		location = /env.json { return 200 "{}"; }
		location /own/ { add_header X-Own 1; }
		location /office/ { allow 192.0.2.0/24; deny all; }
		location /api/ { proxy_pass http://127.0.0.1:9001; proxy_read_timeout 5m; }
		location /staff/ { auth_basic staff; auth_basic_user_file `+users+`; proxy_pass http://127.0.0.1:9001; }
		location ~ \.php$ {
			fastcgi_pass 127.0.0.1:9000;
			fastcgi_param SCRIPT_FILENAME $document_root$fastcgi_script_name;
		}
	}`, 0, map[string]int{" 0 opened, 0 with other differences": 1})
}

func TestKeepalivedGivesItsProgramsTheSameArguments(t *testing.T) {
	t.Parallel()
	wantVerified(t, `vrrp_script app {
		script "curl -sf 'http://127.0.0.1/a b' http://127.0.0.1/?db=1&cache=1"
	}
	vrrp_sync_group both {
		group {
			web
		}
		notify /nowhere/group
	}
	vrrp_instance web {
		interface eth0
		virtual_router_id 5
		virtual_ipaddress {
			192.0.2.9/24
		}
		track_script {
			app
		}
		notify "/nowhere/notify $HOME" nobody nogroup
		notify_stop /nowhere/stop
	}`, 0, map[string]int{"10 program runs of keepalived and skein: 0 differences": 1})
}
