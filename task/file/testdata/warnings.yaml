resources: {cpu: 1, ram: 1GB, disk: 1GB}
isolation: {hidden: [/root]}
processes:
  - {name: up, cmdline: "test -x /bin/su && /usr/bin/sudo -n true", ephemeral: true}
  - {name: not, cmdline: "echo pseudo sudoku", ephemeral: true}
  - {name: argv, argv: [su, "-"], ephemeral: true}
  - {name: ends, cmdline: x, final: true, daemon: true, resources: {ram: 1MB}}
  - {name: logs, cmdline: x, ephemeral: true, logger: {rotate: {backups: 1}}}
  - {name: left, cmdline: x, ephemeral: true, leave: true}
  - {name: idle, cmdline: x, ephemeral: true, resources: {disk: 1MB, gpu: 1}, rlimits: {rss: 1MB, locks: unlimited}}
rlimits: {locks: 10}
