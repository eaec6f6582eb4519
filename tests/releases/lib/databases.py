"""The two kinds of database, each written to and read from SQL text."""

import contextlib
import os
import re
import shutil
import socket
import sqlite3
import subprocess
import tempfile
import uuid
from collections.abc import Iterator
from pathlib import Path

from .programs import TIMEOUT, succeeded


class Sqlite:
    def __init__(self, file: Path) -> None:
        self.file, self.url = file, f"sqlite:{file.name}"

    def dump(self) -> str:
        with contextlib.closing(sqlite3.connect(self.file)) as database:
            return "\n".join(database.iterdump()) + "\n"

    def load(self, sql: str) -> None:
        """Replaces the database."""
        for ending in ("", "-wal", "-shm"):
            Path(f"{self.file}{ending}").unlink(missing_ok=True)
        with contextlib.closing(sqlite3.connect(self.file)) as database:
            database.executescript(f"PRAGMA synchronous = OFF; {sql} PRAGMA journal_mode = WAL;")


class Postgres:
    def __init__(self, server: str) -> None:
        self.server, self.name = server, f"site_{uuid.uuid4().hex}"
        self.url = f"{server}/{self.name}"
        self.load("")

    def dump(self) -> str:
        # Newer versions put a random key into lines that older ones do not understand.
        return re.sub(r"(?m)^\\(un)?restrict .*\n", "", tool("pg_dump", "--no-owner", self.url))

    def load(self, sql: str) -> None:
        """Replaces the database."""
        psql = ("psql", "-X", "-q", "-v", "ON_ERROR_STOP=1")
        tool(*psql, f"{self.server}/postgres", sql=f"DROP DATABASE IF EXISTS {self.name}; CREATE DATABASE {self.name};")
        tool(*psql, self.url, sql=sql)


def tool(name: str, *args: str | Path, sql: str = "", user: str | None = None) -> str:
    """Runs a program of PostgreSQL. Debian does not have those of the server in the PATH."""
    installed = sorted(Path("/usr/lib/postgresql").glob(f"*/bin/{name}"))
    command = [installed[-1] if installed else name, *args]
    done = subprocess.run(
        command, input=sql, capture_output=True, text=True, timeout=TIMEOUT, user=user, cwd="/", check=False
    )
    return succeeded(done).stdout


@contextlib.contextmanager
def postgres_server() -> Iterator[str]:
    """A temporary server. Not that of `with-postgres`, which fails on passwords: the first release stored them."""
    user = "nobody" if os.geteuid() == 0 else None
    with tempfile.TemporaryDirectory(prefix="releases-") as data:
        if user:
            shutil.chown(data, user)
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        tool("initdb", "-A", "trust", "-U", "postgres", "-E", "UTF8", "--no-sync", data, user=user)
        options = f"-p {port} -h 127.0.0.1 -k {data} -F"
        tool("pg_ctl", "start", "-D", data, "-l", f"{data}/log", "-o", options, user=user)
        try:
            yield f"postgres://postgres@127.0.0.1:{port}"
        finally:
            tool("pg_ctl", "stop", "-D", data, "-m", "immediate", user=user)
