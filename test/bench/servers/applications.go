package main

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/lab"
)

//go:embed apps
var applicationFiles embed.FS

// application is a real program. It listens on port 80, responds with its server's name, and
// appends the path of each request to requests.log.
type application struct {
	command      string // The shell runs it in a copy of the directory apps.
	reload, stop unix.Signal
	fastCGI, tcp bool
}

func gunicorn(flags string) *application {
	return &application{command: "gunicorn app -b 0.0.0.0:80 " + flags, reload: unix.SIGHUP, stop: unix.SIGTERM}
}

func nodeJS(limit string) *application {
	return &application{command: "node app.js " + limit, stop: unix.SIGTERM}
}

var (
	forwardedNodeJS = &application{command: "sh forwarded.sh", stop: unix.SIGTERM}

	apache   = &application{command: `/usr/sbin/apache2 -d "$PWD" -f httpd.conf -DFOREGROUND`, reload: unix.SIGUSR1, stop: unix.SIGTERM}
	phpFPM   = &application{command: `/usr/sbin/php-fpm* -n -F -p "$PWD" -y "$PWD/fpm.conf"`, reload: unix.SIGUSR2, stop: unix.SIGQUIT, fastCGI: true}
	tomcat   = &application{command: "sh -e tomcat.sh", stop: unix.SIGTERM}
	postgres = &application{command: "sh -e postgres.sh", reload: unix.SIGHUP, stop: unix.SIGTERM, tcp: true}
)

// instance is an application on one host.
type instance struct {
	*application
	host    *lab.Host
	dir     string
	process *lab.Process
}

// install prepares the application on a host, in a new directory below dir.
func (a *application) install(host *lab.Host, dir string) (*instance, error) {
	in := &instance{application: a, host: host, dir: filepath.Join(dir, host.Name)}
	files, err := fs.Sub(applicationFiles, "apps")
	if err != nil {
		return nil, err
	}
	return in, errors.Join(
		os.Chmod(dir, 0o755), // Some applications have users of their own.
		os.CopyFS(in.dir, files),
		os.WriteFile(in.dir+"/www/page", []byte(host.Name), 0o644),
		os.WriteFile(in.dir+"/requests.log", nil, 0o644),
		os.Chmod(in.dir+"/requests.log", 0o666),
		host.Sysctl("net.ipv4.ip_unprivileged_port_start", "0"),
	)
}

// start returns when the application serves.
func (in *instance) start() (err error) {
	cmd := lab.Command("sh", "-c", "exec "+in.command+" >>output 2>&1")
	cmd.Dir, cmd.Env = in.dir, []string{"PATH=" + os.Getenv("PATH"), "NAME=" + in.host.Name, "TMPDIR=" + in.dir}
	if in.process, err = in.host.Start(cmd); err != nil {
		return err
	}
	err = awaitPort(in.process, "127.0.0.1:80")
	if err == nil && !in.fastCGI && !in.tcp {
		err = in.get("/ready") // Tomcat and gunicorn listen before they have loaded the application.
	}
	if err != nil {
		output, _ := os.ReadFile(in.dir + "/output") // It only explains the error.
		return fmt.Errorf("start %s: %w\n%s", in.command, err, output)
	}
	return nil
}

// get sends a request past the balancer.
func (in *instance) get(target string) error {
	c := newClients(in.host)
	defer c.wait()
	response, err := c.browsers[0].Get("http://127.0.0.1" + target)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// shutDown stops the application gracefully, and kills it if that takes too long.
func (in *instance) shutDown() {
	if in.process == nil {
		return
	}
	_ = in.process.Signal(in.stop) // It may have crashed.
	select {
	case <-in.process.Done():
	case <-time.After(10 * time.Second):
		in.process.Kill()
	}
}

// received returns the path of each request so far.
func (in *instance) received() ([]string, error) {
	text, err := os.ReadFile(in.dir + "/requests.log")
	return strings.Fields(strings.ReplaceAll(string(text), phpScript, "")), err
}
