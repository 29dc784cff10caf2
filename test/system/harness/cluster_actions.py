"""What an operator does to nodes, and names that fall into a chosen node's lanes."""
import itertools
import shutil
import subprocess

from narud_cluster import Cluster
from narud_server import naru_binary, shard_of, wait_until


def run_naru(node, *words):
    return subprocess.run([naru_binary(), "--socket", node.api_socket, *map(str, words)],
                          capture_output=True, text=True, timeout=120, check=False)


def naru(node, *words):
    done = run_naru(node, *words)
    assert done.returncode == 0, done
    return done.stdout


def number_of(node):
    return next(each["number"] for each in node.get("/v1/nodes")["nodes"]
                if each["state"] == "self")


def lane_of(name):
    return shard_of(name, 256)


def names_on(node, stem, count=1, key=str):
    """Returns names whose lanes the node leads. key(name) is the text that is hashed."""
    number, lanes = number_of(node), node.get("/v1/lanes")["lanes"]
    names = (f"{stem}{n}" for n in itertools.count())
    wanted = (name for name in names if lanes[lane_of(key(name))]["node"] == number)
    return list(itertools.islice(wanted, count))


def groups_on(node, topic, count=1):
    """Returns shared subscriptions to the topic whose lanes the node leads."""
    names = names_on(node, "$share/g", count, key=lambda name: f"\0g{name}/{topic}")
    return [f"{name}/{topic}" for name in names]


def await_links(nodes):
    """Waits until these nodes are linked with each other and with no other."""
    for node in nodes:
        wait_until(lambda node=node: Cluster.sees(node, len(nodes) - 1), 30, "the links")


def restore(node, backup):
    """Kills the node and starts it from the backup."""
    node.kill9()
    shutil.rmtree(node.data)
    naru(node, "store", "restore", backup, "--data", node.data)
    return node.start()


def acknowledge_restore(node):
    """Ends the problem that a restore leaves in the status, once the record set has a leader."""
    wait_until(lambda: run_naru(node, "store", "acknowledge").returncode == 0, 60,
               "the acknowledgement")


LATEST_FORMAT = 6


def await_format(nodes, version=LATEST_FORMAT):
    """Waits until the format version has risen on these nodes, and returns them."""
    wait_until(lambda: all(node.status()["format_version"] == version for node in nodes), 60,
               "the format version")
    return nodes


def await_problem(node, text):
    """Waits until the node's status has a problem with this text, and returns the problem."""
    return wait_until(lambda: [each for each in node.status()["problems"] if text in each], 60,
                      f"the problem '{text}'")[0]


def metric(node, name):
    lines = naru(node, "metrics").splitlines()
    return next(float(line.split()[1]) for line in lines if line.startswith(name + " "))
