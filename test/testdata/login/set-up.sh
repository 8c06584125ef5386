#!/bin/sh
# set-up.sh PROGRAMS EXAMPLES HOMES SSH: makes the guest of TestLogin a server that has Dewar
# installed. It changes the accounts and services of its host, so it refuses to run elsewhere.
set -eu
programs=$1 examples=$2 homes=$3 ssh=$4
test -d /run/dewar-vm

# The guest sees the files of the host. Hide its tasks and settings, and what it runs at each login.
set -- /var/lib/dewar /etc/dewar "$examples" /var/lib/systemd/linger /etc/systemd/logind.conf.d \
	/etc/systemd/user /usr/lib/systemd/user-generators /usr/lib/systemd/user-environment-generators /etc/update-motd.d
mkdir -p "$@"
for dir; do
	mount -t tmpfs -o mode=755 tmpfs "$dir"
done

# The programs are in /tmp, which PrivateTmp hides.
mkdir /run/programs
mount --bind "$programs" /run/programs
ln -sf /run/programs/dewar* /usr/bin
cp -r ../packaging/files/agent/usr/lib/systemd /usr/lib
cp -r ../examples/server.py ../examples/wiki "$examples"
chmod -R a+rX "$examples"

mkdir -m 755 "$homes" "$homes/root" "$ssh" /run/sshd
sed -i "/^root:/s|:/root:.*|:$homes/root:/bin/bash|" /etc/passwd # without the host's .bashrc
for user in reader deployer confined; do
	useradd --create-home --base-dir "$homes" --skel "$ssh" --shell /bin/bash --password '*' "dewar-$user"
done
touch /var/lib/systemd/linger/dewar-reader
cat >/etc/systemd/logind.conf.d/test.conf <<EOF
[Login]
UserStopDelaySec=0
KillOnlyUsers=dewar-confined
EOF

ssh-keygen -q -t ed25519 -N '' -f "$ssh/key" # of the server and of all users
chmod a+r "$ssh/key.pub"
cat >"$ssh/sshd_config" <<EOF
ListenAddress 127.0.0.1
HostKey $ssh/key
AuthorizedKeysFile $ssh/key.pub
UsePAM yes
EOF
echo "127.0.0.1 $(cat "$ssh/key.pub")" >"$ssh/known_hosts"
cat >"$ssh/ssh_config" <<EOF
HostName 127.0.0.1
IdentityFile $ssh/key
UserKnownHostsFile $ssh/known_hosts
BatchMode yes
KexAlgorithms curve25519-sha256
EOF

systemctl start systemd-logind
systemd-run --quiet --service-type=notify /usr/sbin/sshd -D -f "$ssh/sshd_config"
