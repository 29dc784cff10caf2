"""`sink postgres` with a busy server, a connection pooler and hosts that do not answer."""

import contextlib
import os
import shutil
import socket
import subprocess

import pytest

from kafka_checks import await_drained, send, sink
from narud_server import wait_until
from sink_servers import ServerProcess

SLOW_TRIGGER = """
    create table busy as select 1;
    create function linger() returns trigger language plpgsql as $$ begin
        while exists (select from busy) loop perform pg_sleep(0.05); end loop; return new; end $$;
    create trigger linger before insert on reports for each row execute function linger()"""


class PgBouncer(ServerProcess):
    """Pools transactions, and resets the server's session after each one."""

    user = "postgres"

    def __init__(self, database):
        super().__init__()
        (self.directory / "users").write_text(f'"{database.name}" "{database.server.password}"\n')
        lines = [
            "[databases]",
            f"* = host=127.0.0.1 port={database.server.port}",
            "[pgbouncer]",
            "listen_addr = 127.0.0.1",
            f"listen_port = {self.port}",
            "unix_socket_dir =",
            "auth_file = users",
            "pool_mode = transaction",
            "server_reset_query_always = 1",
        ]
        (self.directory / "pool.ini").write_text("\n".join(lines) + "\n")

    def command(self):
        return [shutil.which("pgbouncer", path=f"{os.environ['PATH']}:/usr/sbin"), "pool.ini"]

    def is_ready(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0


@contextlib.contextmanager
def index_build(database):
    command = [database.server.programs / "psql", "-XAtq"]
    command.append(database.server.uri(database=database.name))
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as psql:
        psql.stdin.write(b"begin; create index on reports (key); select 1;\n")
        psql.stdin.flush()
        assert psql.stdout.readline() == b"1\n"
        yield


@contextlib.contextmanager
def slow_trigger(database):
    database.run(SLOW_TRIGGER)
    try:
        yield
    finally:
        database.run("delete from busy")


def missing_standby(database):
    return database.hanging()


@pytest.mark.parametrize(
    "fault, cause",
    [
        (index_build, "lock timeout"),
        (slow_trigger, "previous transaction"),
        (missing_standby, "synchronous standby"),
    ],
)
def test_retries_do_not_use_up_connections(destination, start_broker, join, fault, cause):
    database = destination("postgres")
    broker = start_broker("", database.sections("timeout 500ms"))
    send(join(broker), "a", range(1))
    await_drained(broker)

    def sessions():
        query = "select sessions from pg_stat_database where datname = '{}'"
        return int(database.server.run(query.format(database.name)))

    with fault(database):
        send(join(broker), "a", range(1, 3))
        wait_until(lambda: cause in (sink(broker)["last_error"] or ""), 60, cause)
        before = sessions()
        wait_until(lambda: sessions() >= before + 3, 60, "three retries")
        busy = f"select pid from pg_stat_activity where usename = '{database.name}'"
        assert len(database.rows(busy + " and state = 'active'")) <= 2
        assert sink(broker)["delivered"] == 1
    await_drained(broker)
    assert sorted(database.arrived()) == [("a", n) for n in range(3)]


def test_commits_through_a_pooler_are_synchronous(destination, start_broker, join):
    database = destination("postgres")
    database.run(f"""alter database {database.name} set synchronous_commit = off;
        create table reports (payload jsonb,
                              sync text default current_setting('synchronous_commit'))""")
    with contextlib.closing(PgBouncer(database)) as pooler:
        pooler.start()
        text = database.sections().replace(f":{database.server.port}/", f":{pooler.port}/")
        broker = start_broker("", text)
        for number in range(2):
            send(join(broker), "a", [number])
            await_drained(broker)
    assert database.rows("select sync from reports") == [{"sync": "on"}] * 2


@pytest.mark.parametrize("drops_syn", [False, True])
def test_a_silent_host_is_skipped(destination, start_broker, join, drops_syn):
    database = destination("postgres")
    with socket.create_server(("127.0.0.1", 0), backlog=0 if drops_syn else 64) as silent:
        address = silent.getsockname()
        with socket.create_connection(address):  # Fills a backlog of 0.
            text = database.sections("timeout 2m").replace("@", f"@127.0.0.1:{address[1]},")
            text = text.replace(f"/{database.name}\n", f"/{database.name}?connect_timeout=1\n")
            broker = start_broker("", text)
            send(join(broker), "a", range(2))
            await_drained(broker)
    assert sorted(database.arrived()) == [("a", 0), ("a", 1)]
