#!/usr/bin/env python3
"""A web application that counts visits in Redis.

Usage: app.py CONFIG

The environment has REDIS_PASSWORD, and DNS_HOST and DNS_PORT, where Redis is looked up.
"""

import configparser
import functools
import http.server
import os
import signal
import socket
import subprocess
import sys
import threading

config = configparser.ConfigParser()


@functools.cache
def resolve(name: str) -> str:
    """Returns an address of a job. Hosts that resolve dewar.internal can use the name instead."""
    command = ["dig", "+short", "@" + os.environ["DNS_HOST"], "-p", os.environ["DNS_PORT"], name]
    result = subprocess.run(command, capture_output=True, text=True)
    if result.returncode != 0 or not result.stdout:
        raise OSError(f"no address found for {name}")
    return result.stdout.split()[0]


def count_visit() -> int:
    """Increments the counter in Redis and returns its new value."""
    address = (resolve(config["redis"]["name"]), config["redis"].getint("port", 6379))
    password = os.environb[b"REDIS_PASSWORD"]
    with socket.create_connection(address, timeout=30) as conn, conn.makefile() as replies:
        auth = b"*2\r\n$4\r\nAUTH\r\n$%d\r\n%s\r\n" % (len(password), password)
        conn.sendall(auth + b"INCR visits\r\n")
        reply = replies.readline().strip()
        if reply == "+OK":
            reply = replies.readline().strip()
    if not reply.startswith(":"):
        raise OSError(f"Redis replied {reply!r}")
    return int(reply[1:])


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        if self.path == "/ready":
            self.respond(200, "ok")
            return
        try:
            self.respond(200, f"{config['web']['greeting']}, visitor {count_visit()}")
        except OSError as err:
            resolve.cache_clear()  # Redis may have moved
            self.respond(503, f"cannot count the visit: {err}")

    def respond(self, status: int, text: str) -> None:
        body = (text + "\n").encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def main() -> None:
    with open(sys.argv[1], encoding="utf-8") as file:
        config.read_file(file)
    address = (config["web"]["address"], config["web"].getint("port", 8000))
    with http.server.ThreadingHTTPServer(address, Handler) as server:
        server.daemon_threads = False  # finish the requests in progress before exiting
        signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
        server.serve_forever()


if __name__ == "__main__":
    main()
