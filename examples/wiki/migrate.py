"""Applies schema.sql to the SQLite database in $DATABASE."""

import contextlib
import os
import pathlib
import sqlite3

with contextlib.closing(sqlite3.connect(os.environ["DATABASE"])) as database:
    database.executescript(pathlib.Path("schema.sql").read_text())
