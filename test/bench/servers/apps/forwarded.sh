# shellcheck shell=sh
# Node.js behind a port forwarder, as in a container. It returns a second after each crash.
(while :; do PORT=81 node app.js; sleep 1; done) &
until socat -u /dev/null TCP:127.0.0.1:81; do sleep 0.1; done
exec socat TCP-LISTEN:80,fork,reuseaddr,backlog=128 TCP:127.0.0.1:81
