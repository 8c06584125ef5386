#!/bin/bash
# Usage: fresh.sh [PACKAGE...]
#
# Runs the README's two commands on the work tree in the current directory, in a minimal Debian
# that has only the README's prerequisites:
#
#	root   in a clone, with gcc but without libseccomp
#	user   in a source archive, without a C compiler; also runs a plain go test
#
# PACKAGE limits the tests, and HOSTS selects from these two. It requires root and mmdebstrap.
set -euo pipefail

user=dev
uid=1234

# root_archive PACKAGES prints the path of a cached root file system with the essential packages
# and the given ones.
root_archive() {
	local archive=${XDG_CACHE_HOME:-$HOME/.cache}/dewar-fresh/bookworm-$1.tar
	if [ ! -e "$archive" ]; then
		mkdir -p "${archive%/*}"
		mmdebstrap --quiet --variant=essential --dpkgopt=force-unsafe-io --format=tar --include="$1" bookworm "$archive.$$" >&2 || return
		mv "$archive.$$" "$archive"
	fi
	echo "$archive"
}

# copy_source DIR copies the files that a commit of the work tree would have.
copy_source() {
	mkdir -p "$1"
	git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x --no-same-owner -C "$1"
}

prepare_root() {
	git clone --quiet --no-checkout . "$root/root/dewar"
	copy_source "$root/root/dewar"
	mount --bind "$(go env GOCACHE)" "$root/go/cache"
}

# The user reads the host's build cache through an overlay, and writes to directories of their own.
prepare_user() {
	echo "$user:x:$uid:$uid::/home/$user:/bin/bash" >>"$root/etc/passwd"
	echo "$user:x:$uid:" >>"$root/etc/group"
	copy_source "$root/home/$user/dewar"
	mkdir "$root.upper" "$root.work"
	(cd "$(go env GOCACHE)" && find . -maxdepth 1 -name '??' -printf "$root.upper/%f\0") | xargs -0 mkdir
	chown -R "$uid:$uid" "$root/home/$user" "$root.upper"
	mount -t overlay -o "lowerdir=$(go env GOCACHE),upperdir=$root.upper,workdir=$root.work" overlay "$root/go/cache"
}

# run_step COMMAND... runs a command in the source directory, with a new login's environment.
#
# With the Makefile's flags, compiled packages are shared with the host. Go's cache does not
# notice other C headers or other installed programs, so CGO_CFLAGS makes it compile C code
# again, and -count=1 makes it run every test. make check has already run go vet.
run_step() {
	local start=$SECONDS status=0
	echo "== fresh host, $host: $1 $2"
	setpriv --reuid="$id" --regid="$id" --clear-groups env -i -C "$home/dewar" \
		HOME="$home" USER="$name" LOGNAME="$name" PATH="$path:/usr/local/go/bin" \
		GOCACHE=/go/cache GOMODCACHE=/go/modules GOPROXY=off CGO_CFLAGS=-O1 RAPID_SEED=1 \
		GOFLAGS='-count=1 -vet=off -trimpath -tags=netgo,osusergo -gcflags=all=-dwarf=false' "$@" </dev/null || status=$?
	echo "== fresh host, $host: $1 $2 exited with status $status after $((SECONDS - start)) s"
	if [ "$status" != 0 ]; then failed=1; fi
}

# test_host HOST ROOT [PACKAGE...] runs as PID 1 of new PID and mount namespaces.
test_host() {
	host=$1
	root=$2
	shift 2
	# By default, go test does not repeat the packages that make test has run.
	local plain=("$@") omitted
	if [ "$host" = user ] && [ $# = 0 ]; then
		omitted=$(go run ./test/cmd/lanes -list-omitted)
		mapfile -t plain <<<"$omitted"
	fi

	mount --bind "$root" "$root"
	mkdir -p "$root"/{usr/local/go,go/cache,go/modules,mnt}
	mount --bind -o ro "$(go env GOROOT)" "$root/usr/local/go"
	mount --bind -o ro "$(go env GOMODCACHE)" "$root/go/modules"
	mount --rbind /dev "$root/dev"
	mount --rbind /sys "$root/sys"
	mount -t proc proc "$root/proc"
	printf '127.0.0.1 localhost %s\n::1 localhost\n' "$(uname -n)" >"$root/etc/hosts"
	if [ "$host" = root ]; then prepare_root; else prepare_user; fi

	# Processes in a chroot could not create user namespaces.
	cd "$root"
	pivot_root . mnt
	hash -r
	umount --lazy /mnt

	if [ "$host" = root ]; then
		name=root id=0 home=/root path=/usr/sbin:/usr/bin
	else
		name=$user id=$uid home=/home/$user path=/usr/bin
	fi
	failed=0
	run_step make run
	run_step make test ${1:+"PACKAGES=$*"}
	if [ "$host" = user ]; then run_step go test "${plain[@]}"; fi
	return "$failed"
}

umask 022
if [ "${1:-}" = --inside ]; then
	shift
	test_host "$@"
	exit
fi

if [ "$(id -u)" != 0 ]; then
	echo "the README's commands did not run on a fresh host: that requires root"
	exit
fi
if ! command -v mmdebstrap >/dev/null; then
	echo "the README's commands did not run on a fresh host: that requires mmdebstrap"
	[ "${DEWAR_TEST_STRICT:-}" != 1 ]
	exit
fi

go mod download
work=$(mktemp -d)
trap 'rm -rf --one-file-system "$work"' EXIT
declare -A installed=([root]="mount,make,gcc,libc6-dev" [user]="mount,make")
status=0
for host in ${HOSTS:-root user}; do
	archive=$(root_archive "${installed[$host]}")
	mkdir "$work/$host"
	tar -x -f "$archive" -C "$work/$host"
	TIMEFORMAT="== fresh host, $host: %0R s elapsed, %0U s user and %0S s system CPU"
	time unshare --mount --pid --fork --kill-child bash "$0" --inside "$host" "$work/$host" "$@" || status=1
done
exit "$status"
