"""The WSGI application of the guide "Deploy to one host".

  GET /               responds with index.txt
  GET /health         responds with "ok" if the database has been migrated
  PUT /uploads/NAME   stores a file; requires the header "Token: $UPLOAD_TOKEN"
  GET /uploads/NAME   responds with that file

Like many applications, it finds its files relative to the working directory, writes uploads next to
its code, and takes a while to start.
"""

import contextlib
import hmac
import os
import pathlib
import re
import sqlite3
import string
import time
from collections.abc import Callable
from typing import Any

UPLOADS = pathlib.Path("uploads")
UPLOAD_PATH = re.compile(r"/uploads/(\w[\w.-]*)")

UPLOADS.mkdir(exist_ok=True)
time.sleep(2)  # stands for warming a cache


def execute(statement: str, *values: object) -> None:
    with contextlib.closing(sqlite3.connect(os.environ["DATABASE"])) as database:
        database.execute(statement, values)
        database.commit()


def store(file: pathlib.Path, request: dict[str, Any]) -> tuple[str, bytes]:
    token = request.get("HTTP_TOKEN", "")
    if not hmac.compare_digest(token.encode(), os.environ["UPLOAD_TOKEN"].encode()):
        return "403 Forbidden", b"wrong token\n"
    size = file.write_bytes(request["wsgi.input"].read())
    execute("INSERT OR REPLACE INTO uploads VALUES (?, ?)", file.name, size)
    return "201 Created", b"stored\n"


def route(request: dict[str, Any]) -> tuple[str, bytes]:
    path = request["PATH_INFO"]
    if path == "/":
        page = string.Template(pathlib.Path("index.txt").read_text())
        return "200 OK", page.substitute(version=os.environ["VERSION"]).encode()
    if path == "/health":
        execute("SELECT 1 FROM uploads LIMIT 1")
        return "200 OK", b"ok\n"
    if upload := UPLOAD_PATH.fullmatch(path):
        file = UPLOADS / upload[1]
        if request["REQUEST_METHOD"] == "PUT":
            return store(file, request)
        if file.exists():
            return "200 OK", file.read_bytes()
    return "404 Not Found", b"not found\n"


def application(request: dict[str, Any], start_response: Callable[..., object]) -> list[bytes]:
    status, body = route(request)
    start_response(status, [("Content-Type", "text/plain"), ("Content-Length", str(len(body)))])
    return [body]
