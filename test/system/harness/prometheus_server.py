"""Debian's Prometheus on a free port."""
import contextlib
import http.client
import json
import subprocess
import urllib.parse

from ports import free_port


def scrape_job(name, brokers, token=None):
    targets = [f"127.0.0.1:{broker.listeners[-1][1]}" for broker in brokers]
    job = {"job_name": name, "metrics_path": "/v1/metrics",
           "static_configs": [{"targets": targets}]}
    return {**job, "authorization": {"credentials": token}} if token else job


class Prometheus:
    def __init__(self, directory, jobs):
        config = {"global": {"scrape_interval": "1s"}, "scrape_configs": jobs}
        (directory / "prometheus.yml").write_text(json.dumps(config))
        self.port = free_port()
        self.process = subprocess.Popen(
            ["prometheus", f"--config.file={directory}/prometheus.yml", "--log.level=warn",
             f"--storage.tsdb.path={directory}/data",
             f"--web.listen-address=127.0.0.1:{self.port}"],
            cwd=directory, stdin=subprocess.DEVNULL)

    def ask(self, path):
        """Returns None until Prometheus is ready."""
        assert self.process.poll() is None, "Prometheus has exited"
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)
        with contextlib.closing(connection):
            try:
                connection.request("GET", f"/api/v1/{path}")
            except ConnectionRefusedError:
                return None
            response = connection.getresponse()
            assert response.status in (200, 503), (path, response.read())
            return json.load(response)["data"] if response.status == 200 else None

    def query(self, expression):
        data = self.ask(f"query?query={urllib.parse.quote(expression)}")
        return data["result"] if data else []

    def close(self):
        self.process.kill()
        self.process.wait()
