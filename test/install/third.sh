#!/bin/sh
# After a crash, which took with it what was not yet on the disk: each task goes on, once.
# Then the packages go again.
set -eux
. "$(dirname "$0")/words.sh"

await once lasting
await once adas
await once fresh
await daemon 3
systemctl disable --now daemon
runuser -l ada -c 'dewar kill adas'
await once deployed
dewar kill pair lasting fresh deployed
apt-get -q -y purge dewar-agent dewar-scheduler
refuse systemctl is-active dewar-observer.service
refuse test -e /var/lib/dewar
refuse test -e /etc/dewar
calm
