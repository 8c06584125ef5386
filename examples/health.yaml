# Health checks with real programs: a store, a shop in front of it, and a load
# generator that is stopped while the shop is not ready and resumes automatically.
#
#   dewar run examples/health.yaml
#
# Requires python3. Everything listens on 127.0.0.1 only. While the task runs, try
# dewar status and dewar why in another terminal. To see how quickly each check
# detects a hang, run dewar inspect examples/health.yaml.
name: health
finalization_wait: 30s # covers pre_stop and all stop_timeouts in sequence

# A task-level check. A full disk is only reported by dewar status, because failing
# the task would not fix it. By default the task fails when its check does. In
# Aurora's syntax: health_check_config: {health_checker: {shell: {shell_command: ...}}}.
check:
  name: room
  action: none
  shell: '[ "$(df --output=pcent . | tr -dc 0-9)" -lt 100 ]'

processes:
  - name: store
    restart: always
    ephemeral: true
    stop_timeout: 5s
    # A bare connection would succeed even if the store hung, so expect a response.
    check:
      interval: 1s
      max_consecutive_failures: 2
      tcp: {port: store, send: "PING\n", expect: PONG}
    argv:
      - python3
      - -c
      - |
        import socketserver
        hits = 0
        class Store(socketserver.StreamRequestHandler):
            def handle(self):
                global hits
                for line in self.rfile:
                    if line == b"PING\n":
                        self.wfile.write(b"PONG\n")
                    else:
                        hits += 1
                        self.wfile.write(b"%d\n" % hits)
        socketserver.ThreadingTCPServer.allow_reuse_address = True
        socketserver.ThreadingTCPServer.daemon_threads = True
        socketserver.ThreadingTCPServer(("127.0.0.1", {{ports.store}}), Store).serve_forever()

  # Starts when the store is healthy. It needs two seconds to start, is live as long
  # as it responds, and is ready unless it is in maintenance.
  - name: shop
    daemon: true
    ephemeral: true
    max_failures: 5
    stop_timeout: 5s
    after: [{process: store, when: healthy}]
    pre_stop: {cmdline: echo "shop is leaving" >farewell, timeout: 10s}
    checks:
      - role: startup # the other checks wait for this one
        interval: 1s
        initial_interval: 30s
        http: {port: shop, path: /started}
      - role: liveness
        action: restart # counts toward max_failures; fail_task would fail the task
        interval: 2s
        max_consecutive_failures: 2
        http: {port: shop, path: /alive, expected_response_code: 204}
      - role: readiness # never kills
        interval: 1s
        max_consecutive_failures: 2
        http: {port: shop, path: /ready}
    argv:
      - python3
      - -c
      - |
        import http.server, os, socket, time
        started = time.monotonic() + 2
        class Shop(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                if self.path == "/started":
                    self.say(200 if time.monotonic() > started else 503, b"ok")
                elif self.path == "/alive":
                    self.say(204, b"")
                elif self.path == "/ready":
                    self.say(503 if os.path.exists("maintenance") else 200, b"OK\n")
                else:
                    with socket.create_connection(("127.0.0.1", {{ports.store}}), timeout=5) as store:
                        store.sendall(b"HIT\n")
                        self.say(200, store.makefile("rb").readline())
            def say(self, code, body):
                self.send_response(code)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)
            def log_request(self, *args):
                pass
        http.server.ThreadingHTTPServer(("127.0.0.1", {{ports.shop}}), Shop).serve_forever()

  # Starts when all checks of the shop pass. It is stopped as soon as one fails, and
  # restarted when they pass again, without counting a failure.
  - name: load
    restart: always
    ephemeral: true
    min_duration: 0
    stop_timeout: 1s
    after: [{process: shop, when: healthy, on_lost: stop}]
    argv:
      - python3
      - -c
      - |
        import os, time, urllib.request
        with open("load.pid", "w") as pid:
            pid.write(str(os.getpid()))
        with open("load.runs", "a") as runs:
            runs.write("run " + os.environ["DEWAR_RUN"] + "\n")
        while True:
            urllib.request.urlopen("http://127.0.0.1:{{ports.shop}}/", timeout=5).read()
            time.sleep(0.05)

  # An operator who starts maintenance and watches the load stop and resume.
  - name: maintenance
    cmdline: |
      touch load.runs
      wait_for() {
        for _ in $(seq 600); do
          [ "$(wc -l <load.runs)" -lt "$1" ] || return 0
          sleep 0.1
        done
        echo "the load did not come in a minute" >&2
        exit 1
      }
      wait_for 1
      touch maintenance
      timeout 60 tail --pid="$(cat load.pid)" -s 0.1 -f /dev/null # until the load has stopped
      rm maintenance
      wait_for 2
      echo "the load was stopped, and has come back: $(tr '\n' ' ' <load.runs)"
