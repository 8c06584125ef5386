"""The web server of the application in README.md.

Usage: web.py ADDRESS PORT

  GET /          lists the orders
  POST /         queues an order for the item in the request body
  GET /health    responds with "ok"
"""

import http.server
import signal
import subprocess
import sys
import threading

import database

MAX_ITEM_BYTES = 100


class Handler(http.server.BaseHTTPRequestHandler):
    timeout = 5  # seconds; a silent client must not delay the shutdown

    def do_GET(self) -> None:
        if self.path == "/health":
            self.respond(200, "ok\n")
        else:
            self.respond_with_rows("SELECT item || ': ' || status FROM orders ORDER BY id")

    def do_POST(self) -> None:
        length = self.headers.get("Content-Length", "")
        size = int(length) if length.isdecimal() else 0
        item = self.rfile.read(min(size, MAX_ITEM_BYTES)).decode(errors="replace")
        if not 0 < size <= MAX_ITEM_BYTES or not item.isprintable():
            self.respond(400, f"an item must be one line of 1 to {MAX_ITEM_BYTES} bytes\n")
            return
        insert = "INSERT INTO orders (item) VALUES (:'item') RETURNING status"
        self.respond_with_rows(insert, item=item)

    def respond_with_rows(self, statement: str, **values: str) -> None:
        try:
            rows = database.query(statement, **values)
        except subprocess.SubprocessError:
            self.respond(503, "the database is unavailable\n")
        else:
            self.respond(200, rows)

    def respond(self, status: int, text: str) -> None:
        body = text.encode()
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class Server(http.server.ThreadingHTTPServer):
    daemon_threads = False  # finish the requests in progress before exiting


def main() -> None:
    address, port = sys.argv[1:]
    with Server((address, int(port)), Handler) as server:
        signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
        print("listening on port", port, flush=True)
        server.serve_forever()


if __name__ == "__main__":
    main()
