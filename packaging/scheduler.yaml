# The package dewar-scheduler, for nfpm. dist.sh stages its contents.
name: dewar-scheduler
arch: ${ARCH}
version: ${VERSION}
version_schema: none
section: admin
maintainer: Dewar maintainers <dewarhq@users.noreply.github.com>
vendor: Dewar
homepage: https://github.com/dewarhq/dewar
license: Apache-2.0 AND BSD-2-Clause AND BSD-3-Clause AND MIT AND MPL-2.0
description: |
  job scheduler for Apache Mesos
  The scheduler places the instances of jobs on the agents of an Apache Mesos
  cluster and replaces failed ones. It runs as a single node, or as three or
  five nodes with a replicated log. This package also contains dewar-local, a
  test cluster on one host. The command-line client and the executor are in
  the dewar-agent package.
recommends: [dewar-agent]
changelog: changelog.yaml
contents:
  - {src: bin/, dst: /usr/bin, type: tree}
  - {dst: /etc/dewar, type: dir, file_info: {mode: 0755}}
  # The deb's postinst creates this file instead. Its text changes with every log format, and dpkg
  # would stop an unattended upgrade to ask about an edited copy. rpm never asks.
  - {src: files/usr/share/dewar/scheduler.yaml, dst: /etc/dewar/scheduler.yaml, type: config|noreplace, packager: rpm}
  - {src: files/usr/, dst: /usr, type: tree}
  - {src: preset/, dst: /usr/lib/systemd/system-preset, type: tree, packager: rpm}
  - {src: doc/, dst: /usr/share/doc/dewar-scheduler, type: tree}
  - {src: licenses/, dst: /usr/share/licenses/dewar-scheduler, type: tree, packager: rpm}
  - {src: man/, dst: /usr/share/man, type: tree}
  - {src: lintian, dst: /usr/share/lintian/overrides/dewar-scheduler, packager: deb}
  - {src: complete/bash/, dst: /usr/share/bash-completion/completions, type: tree}
  - {src: complete/fish/, dst: /usr/share/fish/vendor_completions.d, type: tree}
  - {src: complete/zsh/, dst: /usr/share/zsh/vendor-completions, type: tree, packager: deb}
  - {src: complete/zsh/, dst: /usr/share/zsh/site-functions, type: tree, packager: rpm}
scripts:
  postinstall: scripts/postinst
  preremove: scripts/prerm
  postremove: scripts/postrm
rpm:
  group: System Environment/Daemons
  buildhost: localhost
overrides:
  rpm:
    depends: [/bin/sh]
