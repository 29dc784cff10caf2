"""The dashboard behind HAProxy in a network partition, with 20,000 cars, and with MinIO."""

import contextlib
import json
import shutil

from playwright.sync_api import expect

from cluster_actions import number_of
from command_devices import reply, report, take_commands
from dashboard_browser import SECTIONS
from fault_proxy import FaultProxy
from firmware_bucket import create_bucket
from firmware_fleet import UpdatingCar, add_file, roll_out, with_firmware
from http_api import ApiClient, await_record_set, with_api
from narud_network import Lan
from narud_server import wait_until
from ports import free_port
from raw_mqtt import V5
from replicated_cluster import pin_leaders
from sink_servers import Minio, ServerProcess

BANNER = "This page is incomplete or out of date."
CARS = 20_000
HAPROXY = """
defaults
    mode http
    timeout connect 5s
    timeout client 60s
    timeout server 60s
listen dashboard
    bind 127.0.0.1:{port}
    balance roundrobin
    option httpchk GET {check}
    http-check disable-on-404
    timeout check 10s
    default-server check inter 500ms
"""


class Haproxy(ServerProcess):
    """Sends each request to the next of the nodes that pass the health check."""

    def __init__(self, nodes, check):
        super().__init__()
        members = "".join(
            f"    server node{node.number} 127.0.0.1:{ApiClient(node).port}\n" for node in nodes
        )
        text = HAPROXY.format(port=self.port, check=check) + members
        (self.directory / "haproxy.cfg").write_text(text)

    def command(self):
        return [shutil.which("haproxy", path="/usr/sbin:/usr/bin"), "-db", "-f", "haproxy.cfg"]

    def is_ready(self):
        return self.answers("/v1/health/live")


def test_a_partition_behind_a_load_balancer(servers, open_tab, join):
    with contextlib.ExitStack() as stack:
        lan = stack.enter_context(contextlib.closing(Lan(3, network=FaultProxy)))
        cut_off, *majority = lan.nodes
        servers.extend(lan.nodes)
        for node in lan.nodes:
            node.settings += f"listener {free_port()} 127.0.0.1\nprotocol http_api"
            node.sections += SECTIONS
        lan.start()
        for node in lan.nodes:
            await_record_set(node)
        for number in range(12):
            report(cut_off, f"car{number}", speed=0)

        def open_behind(nodes, check):
            balancer = stack.enter_context(contextlib.closing(Haproxy(nodes, check))).start()
            tab = open_tab(cut_off)
            tab.url = balancer.url
            stack.callback(tab.page.close)
            tab.log_in().go("fleet?search=car")
            expect(tab.card("Devices").get_by_role("link")).to_have_count(12)
            return tab

        tab = open_behind(lan.nodes, "/v1/health/live?accepting=true")
        # This user stays with the minority, as behind sticky sessions with a weaker check.
        stuck = open_behind([cut_off], "/v1/health/live")
        lan.split([1], [2, 3])
        expect(stuck.page.get_by_role("main")).to_contain_text(BANNER)
        expect(stuck.page.get_by_role("main")).not_to_contain_text("No devices")
        stuck.screenshot("partition-minority")

        pin_leaders(majority)
        tab.go("cluster")
        expect(tab.card("Replication")).to_contain_text("256 are served, but a replica is missing")
        expect(tab.card("Replication").locator(".badge")).to_have_text("incomplete")
        expect(tab.card(f"Node {number_of(cut_off)}").locator(".usage")).to_contain_text("unknown")
        tab.screenshot("partition-majority")
        car = take_commands(join(majority[0], V5, "car1"))
        tab.go("fleet/car1")
        tab.button("unlock").click()
        tab.button("Send").click()
        reply(car, car.take(60), "succeeded")
        expect(tab.card("Commands")).to_contain_text("succeeded")
        expect(tab.page.get_by_role("main")).not_to_contain_text(BANNER)

        lan.network.heal()
        stuck.go("fleet/car1")
        expect(stuck.card("Commands").locator(".command .badge")).to_have_text(["succeeded"])
        expect(stuck.page.get_by_role("main")).not_to_contain_text(BANNER)


def test_20000_cars_are_exported_counted_and_commanded(start_broker, open_tab, join):
    """fleet_pages_test.py has the map and the search of such a fleet."""
    broker = start_broker(with_api(), SECTIONS)
    gateway = join(broker)
    for number in range(CARS):
        state = json.dumps({"firmware": "2.0" if number % 4 else "1.0"})
        gateway.publish(f"vehicles/car-{number:05}/telemetry", state, int(number % 500 == 499))

    def counted():
        return sum(each["devices"] for each in broker.get("/v1/firmware-versions")["versions"])

    wait_until(lambda: counted() == CARS, 60, "the state of all cars")
    tab = open_tab(broker).log_in("operator")
    page = tab.go("fleet?search=car")
    with page.expect_download() as download:
        tab.button("Export CSV").click()
    rows = download.value.path().read_text().splitlines()[1:]
    assert len(rows) == len(set(rows)) == CARS

    tab.go("firmware")
    expect(tab.card("Versions in the fleet").locator("td.number")).to_have_text(["15,000", "5,000"])
    tab.go("commands")
    tab.fill(Command="lock", Devices="car-*")
    tab.button("Review and start").click()
    expect(page.get_by_role("dialog", name="Send to 20,000 devices?")).to_contain_text(
        "19,990 more"
    )
    tab.confirm("Start campaign")
    expect(tab.button("queued 20,000")).to_be_visible()
    expect(tab.card("Results").get_by_role("link")).to_have_count(50)
    tab.screenshot("campaign-20000")


def test_a_rollout_from_a_bucket_is_followed(start_broker, open_tab, join, monkeypatch):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    with contextlib.closing(Minio()) as minio:
        settings, list_objects = create_bucket(minio.start(), "firmware")
        broker = start_broker(with_api(with_firmware(settings)), SECTIONS)
        cars = [UpdatingCar(join(broker, V5, name)) for name in ("car1", "car2")]
        for car in cars:
            car.report(firmware="1.0")
        file = add_file(broker, "2.0")
        assert [each["Size"] for each in list_objects()] == [file["size"]]
        roll_out(broker, "spring", "2.0", match="car*", stages=["100%"], soak_s=0)
        tab = open_tab(broker).log_in("viewer")
        page = tab.go("firmware")
        expect(tab.card("Files")).to_contain_text(file["sha256"])
        page.get_by_role("link", name="gateway 2.0").click()
        for done, car in enumerate(cars, 1):
            car.update()
            expect(tab.card("Stages")).to_contain_text(f"{done} healthy")

        minio.kill()  # The catalogue is in the broker, so the page does not need the bucket.
        tab.go("firmware")
        expect(tab.card("Rollouts")).to_contain_text("completed")
        expect(tab.card("Files")).to_contain_text("gateway 2.0")
        expect(tab.card("Versions in the fleet").locator("tbody td.text")).to_have_text(["2.0"])
        tab.screenshot("firmware-bucket")
