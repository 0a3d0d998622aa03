package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// withoutLogs returns the proxies' configurations with the access logs switched off.
func withoutLogs() map[string]map[string]string {
	all := files()
	replace := func(proxy, file, pattern, by string) {
		all[proxy][file] = regexp.MustCompile(pattern).ReplaceAllString(all[proxy][file], by)
	}
	replace("haproxy", "haproxy.cfg", `(?m)^ *(log .*|option (httplog|tcplog))\n`, "")
	replace("nginx", "nginx.conf", `access_log .*;`, "access_log off;")
	replace("skein", "skein.hcl", `(?s)\nlog \{.*?\}`, "")
	return all
}

// withOwnFormat gives skein a format with as many values as that of nginx has.
func withOwnFormat() map[string]map[string]string {
	const format = `"${client}:${client_port} [${time_local}] ${port} ${server.address} ` +
		`${total_seconds}/${connect_seconds}/${response_seconds}/${total_seconds} ` +
		`${status} ${bytes_out} ${bytes_in}/${retries} \"${request_line}\""`
	all := files()
	all["skein"]["skein.hcl"] = strings.Replace(all["skein"]["skein.hcl"], `"haproxy"`, format, 1)
	return all
}

// runLogs measures small requests with and without access logs. A line costs each proxy another
// share of its time, so the ratios differ.
func runLogs(s *stage, o options, m *machine) error {
	var t table
	var others []float64
	t.add("| case | access log | CPU us of skein | skein to HAProxy | nginx to HAProxy | skein to nginx |\n")
	t.add("|---|---|---|---|---|---|\n")
	for _, to := range []setting{{name: "on", files: files()}, {name: "own format", files: withOwnFormat()}, {name: "off", files: withoutLogs()}} {
		to.threads, to.needs = 1, needed
		if err := s.set(to); err != nil {
			return err
		}
		for _, r := range rows() {
			small := r.want == 128 && r.upload == 0 && r.to != tcp && !r.close && !r.both
			if !small || r.conns != 64 && r.streams == 0 || !o.rows.MatchString(r.title()) {
				continue
			}
			all, err := closedRounds(s, o, r)
			if err != nil {
				return err
			}
			if to.name == "off" && slices.ContainsFunc(all, func(s sample) bool { return s.Logged > 100 }) {
				return fmt.Errorf("%s: a proxy still logs its requests", r.title())
			}
			for _, got := range all {
				others = append(others, got.Others)
			}
			us := func(proxy string) []float64 { return pick(all, proxy, "closed", (*sample).us) }
			skein, haproxy, nginx := us("skein"), us("haproxy"), us("nginx")
			t.add("| %s | %s | %.1f | %s | %s | %s |\n", r.name, to.name, median(skein),
				ratioCell(skein, haproxy), ratioCell(nginx, haproxy), ratioCell(skein, nginx))
		}
	}
	m.end(others)
	return o.keep("logs.md", "With and without access logs", &t, m)
}
