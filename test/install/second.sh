#!/bin/sh
# After a reboot: what has become of the tasks. Then the machine crashes.
set -eux
. "$(dirname "$0")/words.sh"

systemctl is-active dewar-observer.service
systemctl is-active dewar-tasks.service
systemctl is-active dewar-orphans.timer
await sh -c 'test $(wc -l </var/lib/dewar/tasks/pair/sandbox/starts) = 2'
printf 'app\ndb\n' | cmp - /var/lib/dewar/tasks/pair/sandbox/stops
says 'restarted after' dewar why pair
says 'KILLED' dewar status unwanted
await once deployed # the release that the shutdown interrupted has no such process
says 'was undone' dewar why deployed
await sh -c 'journalctl --boot --no-pager --unit dewar-resume | grep "task pair resumed"'
beating lasting 1 # the run that the shutdown has stopped
lasting=$(cat /var/lib/dewar/tasks/lasting/sandbox/pid)
grep '/dewar-[^/]*[.]scope/' "/proc/$lasting/cgroup"
test "$(memory "$lasting")" = $((64 << 20))
await once adas
calm

# a service whose program is killed
cp /usr/share/doc/dewar-agent/examples/daemon.service /etc/systemd/system/
systemctl enable --now daemon
await daemon 1
kill -KILL "$(systemctl show --value --property MainPID daemon)"
await daemon 2
dewar run --detach --task-id fresh "$here/lasting.yaml"
await once fresh
echo c >/proc/sysrq-trigger
