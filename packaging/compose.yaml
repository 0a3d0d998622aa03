# A node of a cluster. Put node.hcl, edge.hcl and cluster.secret into /etc/skein, and set
# net.ipv4.conf.all.arp_ignore=1 and net.ipv4.conf.all.arp_announce=2 on the host.
services:
  skein:
    image: ghcr.io/skeinlb/skein:latest # Name a version.
    command: [agent]
    environment: [SKEIN_USER=skein, SKEIN_USER_FALLBACK=root] # The agent keeps only the NET capabilities.
    network_mode: host
    read_only: true
    restart: always
    stop_grace_period: 90s
    security_opt: ["no-new-privileges:true"]
    cap_drop: [ALL]
    cap_add: [NET_ADMIN, NET_RAW, NET_BIND_SERVICE, SETUID, SETGID, KILL, SYS_NICE, IPC_LOCK, CHOWN, DAC_OVERRIDE]
    volumes:
      - /etc/skein:/etc/skein:ro
      - /var/lib/skein:/var/lib/skein
      - /tmp # for large uploads
