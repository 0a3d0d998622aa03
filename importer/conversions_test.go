package importer

import (
	"strings"
	"testing"
)

func TestLogsKeepTheirFormatAndScope(t *testing.T) {
	const logged, named = inProxy + "log stdout local0\n", "access_log /var/log/a own;\n%s;\nserver { listen 80; return 204; }"
	testContrasts(t, []contrast{
		{logged, "option httplog clf", "option httplog", "changed: lines have the combined format"},
		{logged, `log-format "a %{+Q}b"`, `log-format "a %b"`, `a \"${backend}\"`},
		{logged, `log-format "%{+Q}o %b"`, `log-format "%{+Q}o %{-Q}b"`, `${backend}\"`},
		{logged, `log-format "%ac/%fc/%bc/%sc %U"`, `log-format "%ac/%fc/%bc/%sc"`, "bytes_in"},
		{named, "log_format own", "log_format own $status", "its format is not in these files"},
		{"access_log /var/log/a;\n" + inNginx, "location /b { access_log off; }", "location /b { }", "log = false"},
	})
}

func TestResponsesKeepTheirConditionsAndBuffers(t *testing.T) {
	const (
		byStatus = "http-response set-header A b if { status "
		byClient = "http-response set-header C d if { src 192.0.2.5 }\n"
		mapped   = "map %s $bad { Yes 1; }\nserver { listen 80; if ($bad) { return 403; } return 204; }"
	)
	testContrasts(t, []contrast{
		{inProxy, byStatus + "gt 403 }", byStatus + "ge 403 }", "404"},
		{inProxy, byStatus + "le 403 }", byStatus + "lt 403 }", "404"},
		{inProxy, byClient, byClient + byStatus + "200 }", `rule "`},
		{inNginx, "proxy_max_temp_file_size 1m", "proxy_max_temp_file_size 0", "buffer_responses = true"},
		{mapped, "$http_a", "$host", "lower("},
	})
}

func TestAVirtualMACKeepsItsRouterID(t *testing.T) {
	res, err := alone([]byte(strings.Replace(inInstance, "%s", "use_vmac", 1)))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(res.Text), "virtual_mac = 5") {
		t.Errorf("want virtual_mac = 5 in\n%s", res.Text)
	}
}
