# The package dewar-agent, for nfpm. dist.sh stages its contents.
name: dewar-agent
arch: ${ARCH}
version: ${VERSION}
version_schema: none
section: admin
maintainer: Dewar maintainers <dewarhq@users.noreply.github.com>
vendor: Dewar
homepage: https://github.com/dewarhq/dewar
license: 0BSD AND Apache-2.0 AND BSD-2-Clause AND BSD-3-Clause AND LGPL-2.1 AND MIT AND MPL-2.0
description: |
  health-checking process supervisor and Apache Mesos executor
  Dewar runs tasks: groups of processes with dependencies, health checks,
  restarts, resource limits and a sandbox. Tasks keep running if Dewar is
  upgraded or crashes. This package contains the dewar command, the executor
  for Apache Mesos agents, and an observer that serves a host's task metrics.
changelog: changelog.yaml
contents:
  - {src: bin/, dst: /usr/bin, type: tree}
  - {src: libexec/, dst: /usr/libexec/dewar, type: tree}
  - {src: files/etc/dewar/, dst: /etc/dewar, type: config|noreplace|tree}
  - {dst: /etc/dewar/secrets, type: dir, file_info: {mode: 0700}}
  - {src: files/etc/needrestart/conf.d/dewar.conf, dst: /etc/needrestart/conf.d/dewar.conf, type: config|noreplace, packager: deb}
  - {src: files/usr/, dst: /usr, type: tree}
  - {src: preset/, dst: /usr/lib/systemd/system-preset, type: tree, packager: rpm}
  - {src: doc/, dst: /usr/share/doc/dewar-agent, type: tree}
  - {src: licenses/, dst: /usr/share/licenses/dewar-agent, type: tree, packager: rpm}
  - {src: man/, dst: /usr/share/man, type: tree}
  - {src: lintian, dst: /usr/share/lintian/overrides/dewar-agent, packager: deb}
  - {src: complete/bash/, dst: /usr/share/bash-completion/completions, type: tree}
  - {src: complete/fish/, dst: /usr/share/fish/vendor_completions.d, type: tree}
  - {src: complete/zsh/, dst: /usr/share/zsh/vendor-completions, type: tree, packager: deb}
  - {src: complete/zsh/, dst: /usr/share/zsh/site-functions, type: tree, packager: rpm}
scripts:
  preinstall: scripts/preinst
  postinstall: scripts/postinst
  preremove: scripts/prerm
  postremove: scripts/postrm
deb:
  fields:
    Built-Using: ${BUILT_USING}
rpm:
  group: System Environment/Daemons
  buildhost: localhost # the default is the name of the build host
overrides:
  deb:
    recommends: [uidmap] # for images of ordinary users
    suggests: [passt] # for private networks
  rpm:
    depends: [/bin/sh] # by which rpm knows what to install first in an empty root
