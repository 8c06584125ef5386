#!/bin/sh
# The first day of a machine: installed, used, upgraded.
set -eux
. "$(dirname "$0")/words.sh"

install older
dewar run /usr/share/doc/dewar-agent/examples/hello.yaml
dewar run /usr/share/doc/dewar-agent/examples/fields/isolation.yaml
systemctl status --no-pager dewar-observer.service

# a task by hand: in a scope that systemd has delegated, with limits that hold
dewar run --detach --task-id lasting "$here/lasting.yaml"
await test -s /var/lib/dewar/tasks/lasting/sandbox/pid
lasting=$(cat /var/lib/dewar/tasks/lasting/sandbox/pid)
grep '/dewar-[^/]*[.]scope/' "/proc/$lasting/cgroup"
test "$(memory "$lasting")" = $((64 << 20))
refuse dewar run --task-id greedy "$here/greedy.yaml"
says 'memory' dewar why greedy

# tasks of a Mesos agent
install scheduler
cmp /usr/share/dewar/scheduler.yaml /etc/dewar/scheduler.yaml
refuse systemctl is-failed dewar-scheduler.service
test -x /usr/bin/dewar-local
setsid dewar local --agents 1 --dir /srv/cluster "$here/job.yaml" >/srv/cluster.log 2>&1 &
await test -s /run/member.pid
member=$(cat /run/member.pid)
test "$(memory "$member")" = $((64 << 20))

# an upgrade takes the place of what drives them, wherever they are, and of nothing else
says '2 tasks: 2 upgraded, 0 up to date, 0 failed' install newer
kill -0 "$lasting" "$member"
beating lasting

systemctl is-active dewar-observer.service
systemctl is-active dewar-tasks.service
systemctl is-active dewar-orphans.timer
refuse systemctl restart dewar-tasks.service

# a user who has logged out
useradd --create-home ada
loginctl enable-linger ada
await test -S "/run/user/$(id -u ada)/systemd/private"
cp "$here/lasting.yaml" /home/ada
runuser -l ada -c "XDG_RUNTIME_DIR=/run/user/$(id -u ada) dewar run --detach --task-id adas lasting.yaml"
await once adas

# the machine goes down: a task that ends in its order, and one that a person has ended
dewar run --detach --task-id pair "$here/pair.yaml"
await test -s /var/lib/dewar/tasks/pair/sandbox/starts
dewar run --detach --task-id unwanted "$here/lasting.yaml"
dewar kill unwanted

# a deployment that is not ready when the host goes down
dewar simplerun --detach --task last --task-id deployed -- 'exec sleep infinity'
await once deployed
dewar run --detach --replace --atomic --task-id deployed "$here/unready.yaml" >/dev/null 2>&1 &
await test -e /var/lib/dewar/tasks/deployed/sandbox/up
calm
