// Package install tests the packages where users install them: on a fresh, minimal Debian
// without a network and with systemd as init, and in a root directory for rpm.
//
//	first.sh ─▶ reboot ─▶ second.sh ─▶ crash ─▶ third.sh    with systemd, on one disk, in a guest of test/cmd/vm
//	bare.sh                                                 without systemd, on another disk, at native speed
//	upgrade.sh                                              with systemd, from the real packages of a release and back
//	settings.sh                                             without systemd, the life of scheduler.yaml
//
// The scripts contain an administrator's commands. They stop at the first command that fails,
// and the test then prints all output. The packages are built from the work tree, with two
// variants: an older one, and one that cannot read the formats of current tasks. Those of
// releases are built from the repository's history.
package install
