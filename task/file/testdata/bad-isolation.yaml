tasks:
  - name: words
    isolation: {pid: privat, tmp: own, shm: none, ipc: "", uts: hosts, network: bridged, seccomp: strict}
    processes: &a [{name: a, cmdline: x}]
  - name: hostname without uts
    isolation: {hostname: web}
    processes: *a
  - name: hostname with an underscore
    isolation: {uts: private, hostname: my_web}
    processes: *a
  - name: hostname with a dash at its end
    isolation: {uts: private, hostname: web-}
    processes: *a
  - name: long hostname
    isolation: {uts: private, hostname: 01234567890123456789012345678901234567890123456789012345678901234}
    processes: *a
  - name: capabilities
    isolation: {capabilities: [CAP_NET_ADMN, NET_ADMIN, cap_kill, CAP_KILL, CAP_KILL, everything]}
    processes: *a
  - name: paths
    isolation:
      read_only: [etc, /etc/, /a/../b, "", "/a\0b", /]
      hidden: [root, /, /root, /root]
      rootfs: images/debian
      volumes:
        - {source: data, target: /data/}
        - {source: /data//, target: data}
        - {source: "", target: /}
        - {source: /data}
    processes: *a
  - name: places
    isolation:
      tmp: private
      shm: private
      hidden: [/v, /h, /srv]
      read_only: [/h, /r, /dev/shm, /r]
      volumes:
        - {source: /a, target: /v/sub}
        - {source: /b, target: /v}
        - {source: /b, target: /srv/data}
        - {source: /c, target: /w}
        - {source: /d, target: /w}
        - {source: /e, target: /tmp}
        - {source: /f, target: /proc}
        - {source: /g, target: /sys/fs/cgroup}
    processes: *a
  - {name: root, isolation: {rootfs: /}, processes: *a}
  - {name: packed, isolation: {rootfs: /images/debian.tar.gz}, processes: *a}
  - {name: kind, isolation: container, processes: *a}
  - {name: kinds, isolation: {pid: [private], volumes: {a: b}, capabilities: CAP_KILL, hostname: }, processes: *a}
