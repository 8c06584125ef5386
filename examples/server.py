#!/usr/bin/env python3
"""The sample server of the manual. It can be told to start slowly, hang or fail.

  GET /          responds with $GREETING
  GET /health    responds with "ok", or with status 503 while --database is unreachable
  GET /ready     is like /health, but has status 503 after /drain
  GET /count     counts visits in a file in --data
  GET /drain     makes /ready fail
  GET /hang      makes the server ignore all further requests
  GET /crash     makes the server exit with status 1
"""

import argparse
import http.server
import os
import pathlib
import signal
import socket
import socketserver
import sys
import threading
import time

parser = argparse.ArgumentParser(
    description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
)
parser.add_argument("--port", type=int, required=True, help="port to listen on")
parser.add_argument("--bind", default="127.0.0.1", help="address to listen on")
parser.add_argument("--delay", type=float, default=0, help="seconds to wait before listening")
parser.add_argument("--database", type=int, metavar="PORT", help="local port that /health needs")
parser.add_argument("--data", default=".", metavar="DIR", help="directory for /count")
parser.add_argument("--fail", action="store_true", help="exit with status 1 instead of starting")
args = parser.parse_args()

draining = threading.Event()
hung = threading.Event()
counter_lock = threading.Lock()


def database_is_up() -> bool:
    if args.database is None:
        return True
    try:
        socket.create_connection(("127.0.0.1", args.database), timeout=5).close()
    except OSError:
        return False
    return True


def count_visit() -> int:
    path = pathlib.Path(args.data, "count")
    with counter_lock:
        count = int(path.read_text()) + 1 if path.exists() else 1
        path.write_text(str(count))
    return count


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        if hung.is_set():
            self.rfile.read()  # until the client gives up
        elif self.path in ("/health", "/ready") and not database_is_up():
            self.respond(503, "the database is unreachable")
        elif self.path == "/ready" and draining.is_set():
            self.respond(503, "draining")
        elif self.path in ("/health", "/ready"):
            self.respond(200, "ok")
        elif self.path == "/count":
            self.respond(200, str(count_visit()))
        elif self.path == "/drain":
            draining.set()
            self.respond(200, "draining")
        elif self.path == "/hang":
            hung.set()
            self.respond(200, "hanging")
        elif self.path == "/crash":
            self.respond(200, "crashing")
            print("crashing on request", file=sys.stderr, flush=True)
            os._exit(1)
        elif self.path == "/":
            self.respond(200, os.environ.get("GREETING", "Hello"))
        else:
            self.respond(404, "not found")

    do_POST = do_GET

    def respond(self, status: int, text: str) -> None:
        if self.path not in ("/health", "/ready"):
            print(self.command, self.path, status, flush=True)
        body = (text + "\n").encode()
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True


def main() -> None:
    if args.fail:
        sys.exit("cannot read the configuration")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        time.sleep(args.delay)
        with Server((args.bind, args.port), Handler) as server:
            print("listening on port", args.port, flush=True)
            server.serve_forever()
    except KeyboardInterrupt:
        print("stopped")


if __name__ == "__main__":
    main()
