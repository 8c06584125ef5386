# A server on a fixed port, in a job that leaves service discovery before it stops.
# Requires python3.
#
#   dewar run examples/fields/ports.yaml
jobs:
  - name: docs
    role: www
    environment: test
    cluster: here
    shutdown_delay: 6s
    task:
      ports: {http: 8437}
      processes:
        - name: web
          ephemeral: true
          cmdline: "exec python3 -m http.server --bind 127.0.0.1 {{ports.http}}"
        - name: visit
          cmdline: until (exec 3<>/dev/tcp/127.0.0.1/8437); do sleep 0.1; done
