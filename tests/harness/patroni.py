"""Patroni nodes with PostgreSQL. Importing this file skips a test if psycopg2 is missing."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import tempfile

import psutil
import pytest

from .cluster import Member, free_port
from .waiting import wait_until

psycopg2 = pytest.importorskip("psycopg2")
INITDB = next(pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb"), None)
needs_postgresql = pytest.mark.skipif(not INITDB, reason="this test needs Debian's package postgresql")
SECONDS = 180
# PostgreSQL refuses to run as root. A change of the user clears the signal for the parent's death.
AS_NOBODY = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "--pdeathsig=KILL"]


class Node(Member):
    """`store` is Patroni's section for its back end. `loop_wait` is its pause in seconds; the default is 10."""

    def __init__(self, name, store, folder, loop_wait):
        self.port, self.data = free_port(), folder / name
        api, database = f"127.0.0.1:{free_port()}", f"127.0.0.1:{self.port}"
        settings = {
            "scope": "db",
            "name": name,
            **store,
            "restapi": {"listen": api, "connect_address": api},
            "watchdog": {"mode": "off"},
            "bootstrap": {"dcs": {"ttl": 30, "loop_wait": loop_wait, "retry_timeout": 10}, "initdb": ["no-sync"]},
            "postgresql": {
                "listen": database,
                "connect_address": database,
                "data_dir": str(self.data),
                "bin_dir": str(INITDB.parent),
                "pgpass": str(folder / f"{name}.pgpass"),
                "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "replicator"}},
                "pg_hba": ["host all,replication all 127.0.0.1/32 trust"],
                "parameters": {"unix_socket_directories": "", "shared_buffers": "16MB", "fsync": "off"},
                "basebackup": {"checkpoint": "fast"},
            },
        }
        file = folder / f"{name}.yml"
        file.write_text(json.dumps(settings))
        command = [*(AS_NOBODY if os.getuid() == 0 else []), "env", "-C", str(folder), "patroni", str(file)]
        super().__init__(name, command, self.port, folder / f"{name}.log")

    def sql(self, statement):
        with contextlib.closing(psycopg2.connect(host="127.0.0.1", port=self.port, user="postgres")) as connection:
            connection.autocommit = True
            cursor = connection.cursor()
            cursor.execute(statement)
            return cursor.fetchall() if cursor.description else None

    def wait_for(self, query, rows):
        wait_until(lambda: self.sql(query) == rows, SECONDS, f"{self.name} to answer '{query}' with {rows}", every=0.5)

    def crash(self):
        """Kills Patroni, and then stops PostgreSQL, which outlives it."""
        self.kill()
        with contextlib.suppress(FileNotFoundError, psutil.NoSuchProcess):
            postmaster = psutil.Process(int((self.data / "postmaster.pid").read_text().split()[0]))
            # SIGQUIT is PostgreSQL's immediate shutdown.
            postmaster.send_signal(signal.SIGQUIT)
            wait_until(lambda: not (self.data / "postmaster.pid").exists(), SECONDS, "PostgreSQL to stop")


@contextlib.contextmanager
def two_nodes(stores, loop_wait):
    """Yields the nodes `first` and `second` for two sections of settings, and does not start them."""
    with tempfile.TemporaryDirectory(prefix="cairn-test-patroni-") as folder:
        if os.getuid() == 0:
            shutil.chown(folder, "nobody")
        names = zip(("first", "second"), stores, strict=True)
        both = [Node(name, store, pathlib.Path(folder), loop_wait) for name, store in names]
        try:
            yield both
        finally:
            for node in both:
                node.crash()
                print(node.log())


def start_with_a_table(first, second):
    """Makes `first` the primary, and `second` its standby. The table `orders` has one row."""
    first.start()
    wait_until(lambda: "the leader with the lock" in first.log(), SECONDS, "the first primary", every=0.2)
    first.sql("CREATE TABLE orders AS SELECT 1 AS id")
    second.start()
    second.wait_for("SELECT id, pg_is_in_recovery() FROM orders", [(1, True)])
