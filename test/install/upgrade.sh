#!/bin/sh
# upgrade.sh PACKAGES LOG_FORMAT: upgrades a host with edited settings and a running task from a
# release, and returns to that release, without a terminal.
set -eux
# shellcheck source=/dev/null
. "$(dirname "$0")/words.sh"
exec </dev/null

debs=$1
log_format=$2

# install_both old|new: dpkg fails if it has to ask about a settings file.
install_both() { apt-get -q -y --allow-downgrades install "$debs/$1-agent.deb" "$debs/$1-scheduler.deb"; }

listens_on() { grep -q ":$(printf %04X "$1") 00000000:0000 0A" /proc/net/tcp; }

checksums() { find /etc/dewar -type f -exec sha256sum {} + | sort; }

# check_host: the files are as they were edited, all three programs follow them, and the task has
# its original process.
check_host() {
	checksums | diff /tmp/edited -
	systemctl is-active dewar-scheduler.service
	await listens_on 18081
	await listens_on 11338
	says '^/opt/bin:/usr/bin:/bin$' dewar simplerun -- printenv PATH
	test "$(cat /run/server.pid)" = "$server"
	kill -0 "$server" "$shim"
	dewar wait --ready server
}

install_both old
printf 'master: 127.0.0.1:5050\nlisten: 127.0.0.1:18081\nmax-log-format: %s\n' "$log_format" >>/etc/dewar/scheduler.yaml
echo 'listen: 127.0.0.1:11338' >>/etc/dewar/observer.yaml
echo 'path: /opt/bin:/usr/bin:/bin' >>/etc/dewar/executor.yaml
checksums >/tmp/edited
systemctl restart dewar-scheduler.service dewar-observer.service
dewar simplerun --detach --task-id server -- "echo \$\$ >/run/server.pid; exec sleep infinity"
await test -s /run/server.pid
server=$(cat /run/server.pid)
shim=$(sed -n 's/^PPid:\t//p' "/proc/$server/status")

says 'task server upgraded from' install_both new
check_host
systemctl restart dewar-scheduler.service dewar-observer.service
check_host

install_both old
check_host
