resolver { servers = "127.0.0.1" }

{{if .TCP}}
frontend "database" {
  bind = "127.0.0.1"
  tcp  = 8000
{{else}}
site "{{if .TLS}}https://localhost{{else}}http://127.0.0.1{{end}}:8000" {
  {{if .FastCGI}}fastcgi { root = "/www" }{{else}}check "http" { path = "{{.Check}}" }{{end}}
{{end}}
{{if .SharedName}}
  servers "web" { address = "web.test:80" }
{{else if .Canary}}{{range $i, $host := .Servers}}
  server "web{{$i}}" {
    address = "{{$host}}:80"
    weight  = {{if $i}}1{{else}}99{{end}}
  }
{{end}}{{else}}
  servers = [{{range .Servers}}"{{.}}:80", {{end}}]
{{end}}
  {{if .HTTP2}}http2 = true{{end}}
  {{if .Sticky}}sticky "cookie" {}{{end}}
}
