"""Three NATS servers on loopback whose MQTT messages are synced on three replicas."""
import contextlib
import json
import pathlib
import subprocess
import tempfile
import urllib.request

from narud_server import Server, wait_until
from ports import free_port
from raw_mqtt import V311, Client

CONFIGURATION = """
server_name: bench{port}
listen: 127.0.0.1:{nats}
http: 127.0.0.1:{monitor}
jetstream {{ store_dir: "{directory}/{port}", sync_interval: always }}
cluster {{ name: bench, listen: 127.0.0.1:{route}, routes: [{routes}] }}
mqtt {{ listen: 127.0.0.1:{port}, stream_replicas: 3 }}
"""


class NatsNode:
    cpu_seconds = Server.cpu_seconds

    def __init__(self, directory, route, routes):
        self.port, self.monitor = free_port(), free_port()
        file = pathlib.Path(directory, f"{self.port}.conf")
        file.write_text(CONFIGURATION.format(
            port=self.port, nats=free_port(), monitor=self.monitor, directory=directory,
            route=route, routes=", ".join(f'"nats://127.0.0.1:{each}"' for each in routes)))
        self.process = subprocess.Popen(["nats-server", "-c", file], stderr=subprocess.DEVNULL)

    def accepts_clients(self):
        with contextlib.suppress(OSError, AssertionError), \
                contextlib.closing(Client(self.port, V311)) as client:
            client.connect("probe")
            return True
        return False

    def stored_messages(self):
        """Returns how many published messages this server's replica holds."""
        with urllib.request.urlopen(f"http://127.0.0.1:{self.monitor}/jsz?streams=1") as answer:
            [account] = json.load(answer)["account_details"]
        streams = {each["name"]: each for each in account["stream_detail"]}
        return streams["$MQTT_msgs"]["state"]["messages"]

    def close(self):
        self.process.kill()
        self.process.wait()


@contextlib.contextmanager
def three_nats_nodes():
    routes = [free_port() for _ in range(3)]
    with tempfile.TemporaryDirectory(prefix="naru-nats-") as directory, \
            contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(contextlib.closing(NatsNode(directory, route, routes)))
                 for route in routes]
        wait_until(nodes[0].accepts_clients, 60, "the NATS cluster")
        yield nodes
