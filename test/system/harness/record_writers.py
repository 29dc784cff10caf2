"""Clients that read and conditionally write a few records on all nodes at once, and the check of
their history by test/linearizability."""
import contextlib
import http.client
import json
import pathlib
import random
import subprocess
import threading
import time

CHECKER = pathlib.Path(__file__).resolve().parents[3] / "build" / "go" / "linearizability"
NAMES = ("a", "b", "c")
PAUSE = 0.02


def verdict_of(history):
    done = subprocess.run([CHECKER], input=json.dumps(history), capture_output=True, text=True,
                          check=False)
    return (done.stdout + done.stderr).strip()


class RecordWriters:
    def __init__(self, nodes):
        self.history = []
        self.ended = threading.Event()
        self.threads = [threading.Thread(target=self._run, args=(node, seed), daemon=True)
                        for seed, node in enumerate(nodes * 2)]

    def start(self):
        for thread in self.threads:
            thread.start()
        return self

    def _run(self, node, seed):
        choices = random.Random(seed)
        versions = dict.fromkeys(NAMES, 0)
        while not self.ended.wait(PAUSE):
            name = choices.choice(NAMES)
            call = {"name": name, "is_write": choices.random() < 0.6, "if_version": versions[name],
                    "value": f"{choices.getrandbits(64):x}", "start": time.monotonic_ns()}
            self._make(node, call)
            call["end"] = time.monotonic_ns()
            if call["outcome"] == "unknown":
                self.ended.wait(10 * PAUSE)
            else:
                versions[name] = call["version"]
            if call["is_write"] or call["outcome"] != "unknown":
                self.history.append(call)

    @staticmethod
    def _make(node, call):
        path = f"/v1/records/test/{call['name']}"
        status, answer = None, {}
        with contextlib.suppress(OSError, http.client.HTTPException):
            if call["is_write"]:
                status, answer = node.api("PUT", f"{path}?if_version={call['if_version']}",
                                          {"value": call["value"]})
            else:
                status, answer = node.api("GET", path)
        call["outcome"] = {200: "ok", 404: "ok", 409: "conflict"}.get(status, "unknown")
        call["version"] = answer.get("version", 0)
        if not call["is_write"]:
            call["value"] = answer.get("value", "")

    def count(self, outcome):
        return sum(call["is_write"] and call["outcome"] == outcome for call in self.history)

    def close(self):
        self.ended.set()
        for thread in self.threads:
            thread.join()

    def finish(self):
        """Checks the history, and returns the number of writes by outcome."""
        self.close()
        assert verdict_of(self.history) == "Ok"
        return {outcome: self.count(outcome) for outcome in ("ok", "conflict", "unknown")}
