# Graceful shutdown. Requires python3.
#
#   dewar run examples/fields/stop.yaml
name: stop
finalization_wait: 40s
lifecycle:
  http:
    port: admin
    graceful_shutdown_endpoint: /leave
    graceful_shutdown_wait: 100ms
    shutdown_endpoint: /end
    shutdown_wait: 100ms
processes:
  - name: server
    ephemeral: true
    stop_signal: INT
    stop_to: main
    stop_timeout: 5s
    pre_stop:
      http: {port: admin, endpoint: /farewell}
      timeout: 10s
    check: {role: readiness, interval: 1s, tcp: {port: admin}}
    argv:
      - python3
      - -c
      - |
        import http.server
        class Admin(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                open("asked", "a").write(self.path + "\n")
                self.send_response(200)
                self.end_headers()
        http.server.HTTPServer(("127.0.0.1", {{ports.admin}}), Admin).serve_forever()
  - name: worker
    ephemeral: true
    cmdline: trap 'echo worker >>asked; exit' TERM; touch works; while :; do sleep 0.1; done
    pre_stop: {cmdline: echo "before worker" >>asked}
  - name: sleeper
    ephemeral: true
    leave: true # a daemon that it starts may outlive the run, but not the task
    argv: [sleep, "1000"]
    pre_stop: {argv: [touch, sleeper-knows]}
  - name: client
    ephemeral: true
    after: [{process: server, when: healthy}]
    cmdline: touch served
  - name: work
    cmdline: until test -e served && test -e works; do sleep 0.1; done
  - name: everybody-was-asked
    final: true
    cmdline: for who in /leave /end /farewell "before worker" worker; do grep -qx "$who" asked || touch missing; done; test -e sleeper-knows || touch missing
