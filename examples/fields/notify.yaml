# Notifications for a process that keeps failing. Requires python3.
#
#   dewar run examples/fields/notify.yaml
name: notify
notify:
  command: cat >>heard
  url: http://127.0.0.1:{{ports.alerts}}/
processes:
  - name: api
    ephemeral: true
    max_failures: 0
    min_duration: 1s
    cmdline: echo cannot listen; exit 2
  - name: alerts
    ephemeral: true
    argv:
      - python3
      - -c
      - |
        import http.server
        class Alerts(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                open("posted", "ab").write(self.rfile.read(int(self.headers["Content-Length"])))
                self.send_response(200)
                self.end_headers()
        http.server.HTTPServer(("127.0.0.1", {{ports.alerts}}), Alerts).serve_forever()
  - name: work
    cmdline: until grep -q '"event":"failing"' heard && grep -q '"event":"failing"' posted; do sleep 0.1; done
