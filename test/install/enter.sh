#!/bin/sh
# enter.sh DISK COMMAND…: runs it in this directory, with a disk of test/cmd/vm as its root
# and the host's files below /host. In a mount and a pid namespace of its own.
set -e
here=$PWD
disk=$1
shift
mkdir -p "$disk.root"
mount -o loop "$disk" "$disk.root"
cd "$disk.root"
mkdir -p host
mount -t proc proc proc
mount -t devpts devpts dev/pts
mount --bind -o ro / host
exec chroot . /bin/sh -c 'cd "/host$0" && exec "$@"' "$here" "$@"
