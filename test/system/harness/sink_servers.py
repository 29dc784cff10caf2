"""The real servers that sinks are tested against, each on loopback with dummy credentials."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import urllib.parse

from narud_server import ROOT, wait_until
from ports import free_port
from scripted_http import Request, forward

PACKAGES = ROOT / "build" / "sinks"  # test/system/sinks/requirements.txt
sys.path.append(str(PACKAGES))

KEY_ID, SECRET = "naru-test-key", "naru/test+secret"
REGION = "ap-northeast-2"


class ServerProcess:
    """A subclass gives command() and is_ready(). kill() and start() keep the port and the data."""

    user = None  # Set for a server that refuses to run as root.

    def __init__(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="naru-service-"))
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self.process = None
        self.identity = {"user": self.user} if self.user and os.geteuid() == 0 else {}
        if self.identity:
            shutil.chown(self.directory, self.user)

    def environment(self):
        return {}

    def start(self):
        with open(self.directory / "log", "ab") as log:
            self.process = subprocess.Popen(
                [str(word) for word in self.command()],
                cwd=self.directory,
                env={"PATH": os.environ["PATH"], "HOME": str(self.directory), **self.environment()},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
                **self.identity,
            )
        wait_until(self._check, 170, f"the start of {type(self).__name__}")
        return self

    def _check(self):
        assert self.process.poll() is None, (self.directory / "log").read_text()[-3000:]
        return self.is_ready()

    def request(self, method, target, body=b""):
        """Returns None while the server is down."""
        headers = {
            "Host": f"127.0.0.1:{self.port}",
            "Content-Length": str(len(body)),
            "Content-Type": "application/json",
        }
        return forward(Request(method, target, headers, body), self.port)

    def answers(self, target, status=200):
        response = self.request("GET", target)
        return response is not None and response.status == status

    def kill(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def restart(self):
        self.kill()
        self.start()

    def close(self):
        if self.process:
            self.kill()
        shutil.rmtree(self.directory, ignore_errors=True)


def aws_client(service, url):
    import boto3

    return boto3.session.Session(KEY_ID, SECRET, region_name=REGION).client(
        service, endpoint_url=url
    )


class Minio(ServerProcess):
    def command(self):
        program = shutil.which("minio", path=f"{ROOT}/build/minio/bin:{os.environ['PATH']}")
        return [program, "server", "--quiet", "--address", f"127.0.0.1:{self.port}", "data"]

    def environment(self):
        return {
            "MINIO_UPDATE": "off",
            "MINIO_BROWSER": "off",
            "MINIO_ROOT_USER": KEY_ID,
            "MINIO_ROOT_PASSWORD": SECRET,
        }

    def is_ready(self):
        return self.answers("/minio/health/cluster")


class Moto(ServerProcess):
    """Kinesis, Firehose and SQS. It checks no signature and keeps its data in memory."""

    one_request = threading.Lock()

    def command(self):
        return [sys.executable, "-m", "moto.server", "-H", "127.0.0.1", "-p", self.port]

    def environment(self):
        return {
            "PYTHONPATH": str(PACKAGES),
            "PYTHONDONTWRITEBYTECODE": "1",
            "AWS_EC2_METADATA_DISABLED": "true",
        }

    def is_ready(self):
        return self.answers("/moto-api/")

    def restart(self):
        """Does nothing, because a restart would delete the data."""


class InfluxDb(ServerProcess):
    """Its OpenTSDB input, on tsdb_port, writes to the database opentsdb."""

    def __init__(self):
        super().__init__()
        self.tsdb_port = free_port()
        (self.directory / "influxdb.conf").write_text(f"""
            reporting-enabled = false
            bind-address = "127.0.0.1:{free_port()}"
            meta = {{ dir = "meta" }}
            data = {{ dir = "data", wal-dir = "wal", query-log-enabled = false }}
            monitor = {{ store-enabled = false }}
            http = {{ bind-address = "127.0.0.1:{self.port}", log-enabled = false }}
            [[opentsdb]]
            enabled = true
            bind-address = "127.0.0.1:{self.tsdb_port}"
            database = "opentsdb"
            """)

    def command(self):
        return ["influxd", "-config", "influxdb.conf"]

    def is_ready(self):
        return self.answers("/ping", 204)

    def start(self):
        super().start()
        self.query("", "create database opentsdb")
        return self

    def query(self, database, text):
        """Returns the rows of all series as dictionaries, with times in nanoseconds."""
        query = urllib.parse.urlencode({"db": database, "q": text, "epoch": "ns"})
        result = json.loads(self.request("POST", f"/query?{query}").body)["results"][0]
        assert "error" not in result, result
        return [
            {"measurement": series["name"], **dict(zip(series["columns"], row, strict=True))}
            for series in result.get("series", [])
            for row in series["values"]
        ]


class Postgres(ServerProcess):
    user = "postgres"
    password = "pg-s3cret"

    def __init__(self):
        super().__init__()
        self.programs = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb")).parent
        (self.directory / "password").write_text(self.password)
        subprocess.run(
            [
                self.programs / "initdb",
                "-D",
                "data",
                "-U",
                "admin",
                "--pwfile=password",
                "-A",
                "scram-sha-256",
                "-E",
                "UTF8",
                "--locale=C",
                "--no-sync",
            ],
            cwd=self.directory,
            check=True,
            stdout=subprocess.DEVNULL,
            **self.identity,
        )

    def command(self):
        return [
            self.programs / "postgres",
            "-D",
            "data",
            "-h",
            "127.0.0.1",
            "-p",
            self.port,
            "-k",
            self.directory,
        ]

    def uri(self, user="admin", database="postgres"):
        return f"postgresql://{user}:{self.password}@127.0.0.1:{self.port}/{database}"

    def _psql(self, text, database):
        return subprocess.run(
            [self.programs / "psql", "-XAtq", self.uri(database=database), "-c", text],
            capture_output=True,
            text=True,
            check=False,
            timeout=120,
        )

    def is_ready(self):
        return self._psql("select 1", "postgres").returncode == 0

    def run(self, text, database="postgres"):
        done = self._psql(text, database)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def rows(self, query, database="postgres"):
        return json.loads(
            self.run(f"select coalesce(json_agg(q), '[]') from ({query}) q", database)
        )

    def signal_all(self, number):
        """Each backend has a process group of its own."""
        pid = self.process.pid
        for each in [pid, *pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]:
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(each), number)

    def kill(self):
        """An immediate shutdown, after which PostgreSQL recovers as from a crash."""
        if self.process.poll() is None:
            self.signal_all(signal.SIGCONT)
            self.process.send_signal(signal.SIGQUIT)
        self.process.wait()


class OpenSearch(ServerProcess):
    user = "nobody"
    prefix = ROOT / "build" / "opensearch"

    def __init__(self):
        super().__init__()
        self.transport_port = free_port()
        # A copy of its own: it writes into its home, and another user may not reach the clone.
        subprocess.run(["cp", "-a", self.prefix, self.directory / "prefix"], check=True)
        self.home = self.directory / "prefix" / "libexec" / "opensearch"
        (self.home / "plugins").mkdir(exist_ok=True)
        if self.identity:
            subprocess.run(["chown", "-R", self.user, self.directory], check=True)

    def command(self):
        return [
            self.home / "bin" / "opensearch",
            "-Ediscovery.type=single-node",
            "-Enetwork.host=127.0.0.1",
            f"-Ehttp.port={self.port}",
            f"-Etransport.port={self.transport_port}",
            "-Ecluster.routing.allocation.disk.threshold_enabled=false",
        ]

    def environment(self):
        return {
            "OPENSEARCH_JAVA_HOME": str(self.directory / "prefix" / "lib" / "jvm"),
            "OPENSEARCH_JAVA_OPTS": "-Xms512m -Xmx512m",
        }

    def is_ready(self):
        return self.answers("/_cluster/health?wait_for_status=yellow&timeout=1s")

    def call(self, method, target, body=None):
        response = self.request(method, target, json.dumps(body).encode() if body else b"")
        assert response.status < 300, response.body
        return json.loads(response.body)

    def documents(self, pattern):
        self.call("POST", f"/{pattern}/_refresh")
        return self.call("POST", f"/{pattern}/_search", {"size": 10_000})["hits"]["hits"]
