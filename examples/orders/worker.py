"""The queue worker of the application in README.md.

Usage: worker.py HEARTBEAT

It ships one queued order at a time, and touches the file HEARTBEAT each time it has polled the
queue. It exits if the database is unavailable, and after the current order on SIGTERM.
"""

import pathlib
import signal
import subprocess
import sys
import threading

import database

POLL_SECONDS = 1
VERSION = pathlib.Path(__file__).with_name("VERSION").read_text().strip()

# SKIP LOCKED lets several workers share the queue.
SHIP_NEXT_ORDER = """
UPDATE orders SET status = 'shipped by ' || :'version'
WHERE id = (
    SELECT id FROM orders WHERE status = 'queued' ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED
)
RETURNING item
"""


def main() -> None:
    heartbeat = pathlib.Path(sys.argv[1])
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    while not stopping.is_set():
        try:
            item = database.query(SHIP_NEXT_ORDER, version=VERSION).strip()
        except subprocess.SubprocessError:
            sys.exit("cannot poll the queue")
        heartbeat.touch()
        if item:
            print("shipped", item, flush=True)
        else:
            stopping.wait(POLL_SECONDS)


if __name__ == "__main__":
    main()
