"""Erasing a whole device needs all=true from behaviour 0.5 on."""

import http.server
import json
import socketserver
import threading
import types

import pytest
from cluster_actions import naru, names_on


def add_device(node, name):
    assert node.api("PUT", f"/v1/devices/{name}/tags", {"tags": {"depot": "north"}})[0] == 200


def has_device(node, name):
    return node.api("GET", f"/v1/devices/{name}")[0] == 200


@pytest.mark.parametrize("behaviour", ["0.3", "0.4", "0.5"])
def test_only_earlier_behaviours_erase_without_all(start_broker, behaviour):
    node, path = start_broker(f"behaviour {behaviour}"), "/v1/devices/car"
    add_device(node, "car")
    for query in ("all=false", "all=", "all=yes", "all=false&all=true", "all=true&from=0",
                  "all=true&from=0&to=2020-01-01T00:00Z", "all=true&colour=red"):
        status, answer = node.api("DELETE", f"{path}?{query}")
        assert status == 400 and has_device(node, "car"), (query, answer)
    assert node.api("DELETE", f"{path}?all=false&from=0&to=2020-01-01T00:00%2B09:00")[0] == 200
    for query in ("", "?any_key=false"):
        add_device(node, "car")
        status, answer = node.api("DELETE", path + query)
        if behaviour == "0.5":
            assert status == 400 and "all=true" in answer["error"] and has_device(node, "car")
        else:
            assert status == 200 and not has_device(node, "car")
    add_device(node, "car")
    assert node.api("DELETE", f"{path}?all=true")[0] == 200 and not has_device(node, "car")


def test_any_node_checks_and_forwards_it(cluster):
    asked, owner = cluster.nodes[:2]
    (car,) = names_on(owner, "car")
    add_device(asked, car)
    assert asked.api("DELETE", f"/v1/devices/{car}")[0] == 400 and has_device(asked, car)
    naru(asked, "devices", "erase", car, "--all", "--any-key", "--yes")
    assert not has_device(asked, car)


def test_naru_omits_all_for_a_released_broker(tmp_path):
    targets = []

    class Released(http.server.BaseHTTPRequestHandler):
        """Answers as 0.3.0 and 0.4.0 do."""

        def do_DELETE(self):
            targets.append(self.path)
            is_refused = "all=" in self.path
            error = "query parameter 'all' is not one of from, to and any_key; nothing was erased"
            body = json.dumps({"error": error} if is_refused else {"known": True}).encode()
            self.send_response_only(400 if is_refused else 200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    released = types.SimpleNamespace(api_socket=str(tmp_path / "s"))
    with socketserver.UnixStreamServer(released.api_socket, Released) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        assert "Erased" in naru(released, "devices", "erase", "car", "--all", "--yes")
        server.shutdown()
    assert targets == ["/v1/devices/car?any_key=false&all=true", "/v1/devices/car?any_key=false"]
