"""The nodes that write and open the archives of replicated clusters."""
from narud_cluster import free_ports
from narud_server import Server
from store_fixture import SECTIONS, SETTINGS


def make_nodes(host, count=3, seeded=0):
    """Returns nodes that are not started. The last `seeded` of them are no founders."""
    addresses = [f"{host}:{port}" for port in free_ports(count)]
    nodes = [Server(SETTINGS, "") for _ in addresses]
    for index, node in enumerate(nodes):
        key = node.directory / "cluster.key"
        key.write_text("0123456789abcdef" * 4 + "\n")
        key.chmod(0o600)
        others = "cluster_members" if index < count - seeded else "cluster_seeds"
        node.sections = (f"cluster fixture\ncluster_address {addresses[index]}\n"
                         f"{others} {' '.join(addresses)}\ncluster_key_file {key}\n{SECTIONS}")
    return nodes


def start_all(nodes):
    for node in nodes:
        node.launch()
    for node in nodes:
        node.wait_for_ports()
