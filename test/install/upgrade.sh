#!/bin/sh
# upgrade.sh PACKAGES LOG_FORMAT: upgrades a host with edited settings, a running task and a running
# job from a release, and returns to that release, without a terminal.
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

# mesos_master prints the address of the local cluster's master, which stands in for a real one.
mesos_master() { dewar cluster status --scheduler http://127.0.0.1:18082 --json | grep -oP '"master": *"\K[^"]+'; }

is_connected() { dewar cluster status --json | grep '"mesos": *"connected"'; }

job_runs() { dewar job list | grep 'root/dev/member .* 1 running'; }

list_as_nobody() { runuser -u nobody -- dewar job list; }

# check_closed: another account is rejected, and learns the remedy.
check_closed() {
	refuse list_as_nobody 2>/tmp/rejected
	grep 'requires a valid token.*run dewar with sudo' /tmp/rejected
	refuse runuser -u nobody -- cat /var/lib/dewar/scheduler/admin-token
}

# check_host: the files are as they were edited, all three programs follow them, the task and the
# job have their original processes, and root can use the scheduler.
check_host() {
	checksums | diff /tmp/edited -
	systemctl is-active dewar-scheduler.service
	await listens_on 18081
	await listens_on 11338
	says '^/opt/bin:/usr/bin:/bin$' dewar simplerun -- printenv PATH
	test "$(cat /run/server.pid)" = "$server"
	kill -0 "$server" "$shim"
	dewar wait --ready server
	await is_connected
	job_runs
	test "$(cat /run/member.pid)" = "$member"
	kill -0 "$member"
}

install_both old
setsid dewar local --agents 1 --dir /srv/mesos --listen 127.0.0.1:18082 >/srv/mesos.log 2>&1 &
await mesos_master
cp /srv/mesos/credential /etc/dewar
chown dewar /etc/dewar/credential
cat >>/etc/dewar/scheduler.yaml <<END
master: $(mesos_master)
credential: /etc/dewar/credential
dns-listen: 127.0.0.1:18081
max-log-format: $log_format
END
echo 'listen: 127.0.0.1:11338' >>/etc/dewar/observer.yaml
echo 'path: /opt/bin:/usr/bin:/bin' >>/etc/dewar/executor.yaml
checksums >/tmp/edited
systemctl restart dewar-scheduler.service dewar-observer.service
dewar simplerun --detach --task-id server -- "echo \$\$ >/run/server.pid; exec sleep infinity"
await test -s /run/server.pid
server=$(cat /run/server.pid)
shim=$(sed -n 's/^PPid:\t//p' "/proc/$server/status")
sed 's/role: test/role: root/' "$(dirname "$0")/job.yaml" >/tmp/job.yaml
dewar job create /tmp/job.yaml
await test -s /run/member.pid
member=$(cat /run/member.pid)
await job_runs
check_closed

says 'task server upgraded from' install_both new
check_host
check_closed
systemctl restart dewar-scheduler.service dewar-observer.service
check_host
check_closed

install_both old
check_host
