# How a process is started, retried and logged.
#
#   dewar run examples/fields/process.yaml
name: process
max_failures: 2 # one failed process does not fail the task
keep_logs: [greet] # in a service, its output is not discarded near the disk limit
allow_users: [nobody] # this account may reach the sandbox, as far as its mode allows
processes:
  - name: greet
    cmdline: test "$GREETING" = "good morning"
    env: {GREETING: good morning}
  - name: compare
    argv: [test, "1", -lt, "2"]
  - name: third-time
    cmdline: test "$DEWAR_RUN" = 2
    max_failures: 3
    min_duration: 50ms
    backoff: {max: 200ms, reset: 1m}
  - name: gives-up
    cmdline: exit 1
  - name: noisy
    cmdline: seq 1000000; ls .logs/noisy/0/stdout.1
    logger:
      destination: file
      mode: rotate
      rotate: {log_size: 1MB, backups: 2}
