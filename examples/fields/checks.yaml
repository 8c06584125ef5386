# Every type of health check except TLS and gRPC, which are in servers.yaml.
# `next` starts when all checks have passed. Requires python3.
#
#   dewar run examples/fields/checks.yaml
name: checks
behaviors: [follow_redirects] # Dewar would add it
check:
  name: room
  shell: test -w .
processes:
  - name: server
    ephemeral: true
    max_failures: 3
    pre_stop: {http: {socket: web.sock, endpoint: /farewell, method: GET}}
    checks:
      - name: started
        role: startup
        interval: 1s
        file: {path: serving, max_age: 10m}
      - name: alive
        action: restart
        interval: 1s
        timeout: 900ms
        initial_interval: 15s
        max_consecutive_failures: 2
        min_consecutive_successes: 2
        max_inconclusive: 5
        inconclusive_for: 1m
        capture: cat /proc/$DEWAR_PID/stack
        http:
          host: 127.0.0.1
          port: http
          endpoint: /health?deep=1
          method: GET
          headers: {Accept: text/plain}
          expected_response: ok
          expected_response_code: 200
      - {name: socket, interval: 5s, timeout: 5s, http: {socket: web.sock}}
      - {name: connection, interval: 5s, timeout: 5s, tcp: {host: 127.0.0.1, port: http}}
      - {name: words, interval: 5s, timeout: 5s, tcp: {socket: web.sock, send: "GET /health HTTP/1.0\r\n\r\n", expect: HTTP/1.0 200}}
      - {name: command, interval: 5s, timeout: 5s, shell: test "$MODE" = check, env: {MODE: check}}
      - {name: program, interval: 5s, timeout: 5s, argv: [test, -S, web.sock]}
      - {name: watchdog, interval: 5s, timeout: 5s, notify: {max_age: 10m}}
    argv:
      - python3
      - -c
      - |
        import http.server, os, socket, socketserver, threading
        class Web(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_response(200)
                self.end_headers()
                self.wfile.write(b"ok")
            def address_string(self):
                return "somebody"
        class Local(socketserver.ThreadingMixIn, socketserver.UnixStreamServer):
            daemon_threads = True
        if os.path.exists("web.sock"):  # from an earlier run
            os.remove("web.sock")
        local = Local("web.sock", Web)
        threading.Thread(target=local.serve_forever, daemon=True).start()
        web = http.server.ThreadingHTTPServer(("127.0.0.1", {{ports.http}}), Web)
        socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b"WATCHDOG=1", os.environ["NOTIFY_SOCKET"])
        open("serving", "w").close()
        web.serve_forever()
  - name: next
    ephemeral: true
    after: [{process: server, when: healthy}]
    cmdline: touch passed
  - name: done
    cmdline: until test -e passed; do sleep 0.1; done
