package main

import (
	"errors"
	"os"
	"path/filepath"
)

// saveLogs writes the newest log lines of each balancer's agent, guard and kernel to dir. A machine
// that does not answer does not keep the logs of the others from being saved.
func saveLogs(dir string, ssh func(host, command string) (string, error)) error {
	const command = "sudo journalctl --no-pager -o short-precise -n 5000 " +
		"_SYSTEMD_UNIT=skein.service + _SYSTEMD_UNIT=skein-guard.service + _PID=1 + _TRANSPORT=kernel"
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	var errs []error
	for _, node := range []string{"lb1", "lb2", "lb3"} {
		text, err := ssh(node, command)
		errs = append(errs, err, os.WriteFile(filepath.Join(dir, node+".log"), []byte(text+"\n"), 0o644))
	}
	return errors.Join(errs...)
}
