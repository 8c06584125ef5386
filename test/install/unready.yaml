# A release that starts and never becomes ready.
name: last
processes:
  - name: unready
    cmdline: touch up; exec sleep infinity
    check: {role: readiness, interval: 10s, file: {path: missing, max_age: 1h}}
