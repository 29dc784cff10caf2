"""What /proc reports about the processes of nodes."""
import contextlib
import os
import pathlib
import re
import statistics

# More shards do not multiply these threads. The cluster's thread has the name of the process.
SINGLE_THREADS = ("narud", "naru-commit")


def per_node(nodes, file, name):
    texts = [pathlib.Path(f"/proc/{node.process.pid}/{file}").read_text() for node in nodes]
    return statistics.mean(int(re.search(rf"^{name}:\s*(\d+)", text, re.M)[1]) for text in texts)


def written_bytes(nodes):
    """Returns the mean of the nodes."""
    return per_node(nodes, "io", "write_bytes")


def memory_mib(nodes):
    """Returns the mean of the nodes."""
    return per_node(nodes, "status", "RssAnon") / 1024


def cpu_seconds(nodes):
    """Returns the sum of the nodes."""
    return sum(node.cpu_seconds() for node in nodes)


def wake_ups(nodes):
    """Returns how often the threads of the nodes have gone to sleep."""
    files = [file for node in nodes
             for file in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/status")]
    return sum(int(re.search(r"^voluntary_ctxt_switches:\s*(\d+)", file.read_text(), re.M)[1])
               for file in files)


def thread_seconds(nodes):
    """Returns the CPU time of each thread, by (name, thread id)."""
    seconds = {}
    for node in nodes:
        for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir():
            with contextlib.suppress(OSError):  # The thread has ended.
                name, rest = (task / "stat").read_text().split("(", 1)[1].rsplit(")", 1)
                ticks = sum(map(int, rest.split()[11:13]))
                seconds[name, task.name] = ticks / os.sysconf("SC_CLK_TCK")
    return seconds


def busiest_single_threads(before, after):
    """Returns for each of SINGLE_THREADS the most CPU time between two thread_seconds()."""
    return [max((after[key] - before.get(key, 0) for key in after if key[0] == name), default=0)
            for name in SINGLE_THREADS]
