#!/bin/sh
# settings.sh PACKAGES: what the scheduler's deb does to its settings, which are not a conffile.
set -eux
# shellcheck source=/dev/null
. "$(dirname "$0")/words.sh"
exec </dev/null

debs=$1
settings=/etc/dewar/scheduler.yaml

purge() {
	apt-get -q -y purge dewar-scheduler
	refuse test -e /etc/dewar
}

# A first installation creates the file, and a removal keeps it.
install new-scheduler
cmp /usr/share/dewar/scheduler.yaml $settings
test "$(stat -c '%a %U' $settings)" = '644 root'
echo '# edited' >>$settings
apt-get -q -y remove dewar-scheduler
install new-scheduler
grep -x '# edited' $settings
purge

# A first installation keeps a file that was put there in advance.
mkdir /etc/dewar
echo '# prepared' >$settings
install new-scheduler
test "$(cat $settings)" = '# prepared'

# An upgrade does not bring back a deleted file.
rm $settings
apt-get -q -y --reinstall install "$debs/new-scheduler.deb"
refuse test -e $settings
purge

# A purge also deletes the file of a release, in which it was a conffile.
install old-scheduler
echo '# edited' >>$settings
install new-scheduler
grep -x '# edited' $settings
purge
