"""The pipeline, topics and the cluster."""
import contextlib
import gzip
import json
import re

from playwright.sync_api import expect

from cluster_actions import number_of
from dashboard_browser import SECTIONS, driving_fleet
from http_api import with_api
from narud_server import wait_until
from replicated_cluster import ReplicatedCluster, await_settled, wipe


def test_a_rule_is_tried_saved_corrected_and_its_dead_letters_redriven(start_broker, open_tab, join,
                                                                       tmp_path):
    sink = f"sink file archive\nfrom telemetry\ndirectory {tmp_path}/archive\n"
    broker = start_broker(with_api(), SECTIONS + sink)
    tab = open_tab(broker).log_in("operator")
    page = tab.go("pipeline")
    page.get_by_role("link", name="New rule").click()
    tab.fill(Name="doors", From_topics="doors/+", To_stream="doors", Key="${vin}", Where="open =",
             Sample_topic="doors/7", Sample_payload='{"vin": "A7", "open": true}')
    tab.button("Save rule").click()
    expect(tab.card("Rule").get_by_role("alert")).to_contain_text("Where")
    assert "doors" not in [each["name"] for each in broker.get("/v1/streams")["streams"]]
    tab.fill(Where="open = true")
    tab.button("Try").click()
    expect(tab.card("Try it on a sample")).to_contain_text("1 record in doors with the key A7")
    tab.screenshot("rule")
    tab.button("Save rule").click()
    expect(page.get_by_role("list", name="Rules")).to_contain_text("doors/+")

    join(broker).publish("doors/7", b'{"open": true}', 1)
    expect(tab.card("Dead letters")).to_contain_text("key missing")
    page.get_by_role("link", name="doors").click()
    tab.fill(Key="${topic[1]}")
    tab.button("Save rule").click()
    tab.button("Redrive").click()
    tab.confirm("Redrive")
    expect(tab.card("Dead letters")).to_contain_text("1 stored, 0 failed again")
    assert [record["key"] for record in broker.records("doors")] == ["7"]

    with driving_fleet(broker, 5):
        expect(page.locator(".edges .flowing")).to_have_count(3)
        tab.screenshot("pipeline")
        tab.button("Pause").click()
        sinks = page.get_by_role("list", name="Sinks")
        expect(sinks).to_contain_text("paused")
        expect(sinks).not_to_contain_text("Lag: 0 ")
    page.get_by_role("link", name="telemetry").click()
    expect(page.get_by_text("The configuration file defines this rule")).to_be_visible()


def test_a_compressed_protobuf_batch_is_tried_and_saved(start_broker, open_tab, join, tmp_path):
    schema, sample = tmp_path / "batch.proto", tmp_path / "batch.bin"
    schema.write_text('syntax = "proto3";\n\nmessage Batch { repeated Fix fixes = 1; }\n'
                      "message Fix { int32 y = 1; int32 x = 2; int32 speed = 3; }\n")
    # Two fixes, and a field 9 that the schema lacks.
    sample.write_bytes(gzip.compress(bytes.fromhex("0a060824107e1805 0a040825107f 4801")))
    broker = start_broker(with_api())
    tab = open_tab(broker, viewport={"width": 1280, "height": 1700}).log_in("operator")
    page = tab.go("pipeline")
    page.get_by_role("link", name="New rule").click()
    tab.fill(Name="batches", From_topics="batch", To_stream="$state", Split="fixes",
             Position="y, x", Sample_topic="batch")
    page.get_by_label("Compression").select_option("gzip")
    page.get_by_label("Payload format").select_option("protobuf")
    page.get_by_label("Schema file").set_input_files(schema)
    page.get_by_label("Sample file").set_input_files(sample)
    schema_text = page.get_by_role("textbox", name="Schema", exact=True)
    expect(schema_text).to_have_value(schema.read_text())
    expect(tab.button("Base64")).to_have_attribute("aria-pressed", "true")
    tab.button("Try").click()
    for text in "2 samples in $state", "speed: 0", "37, 127", "The schema lacks 1 field":
        expect(tab.card("Try it on a sample")).to_contain_text(text)
    tab.screenshot("rule-protobuf")
    tab.button("Save rule").click()
    page.get_by_role("link", name="batches").click()
    expect(schema_text).to_have_value(schema.read_text())
    join(broker).publish("batch", sample.read_bytes(), 1)
    expect(page.get_by_text("With unknown fields")).to_be_visible()


def test_topics_show_retained_and_live_messages(start_broker, open_tab, join):
    broker = start_broker(with_api())
    sensor = join(broker)
    sensor.publish("depot/gate", b"closed", 1, retain=True)
    tab = open_tab(broker).log_in("commander")
    page = tab.go("topics")
    expect(page.get_by_role("button", name="gate retained closed")).to_be_visible()
    sensor.publish("depot/meter", b'{"watts":12.50,"serial":12345678901234567890}', 1)
    page.get_by_role("button", name="meter").click()
    expect(tab.card("Last message")).to_contain_text("12345678901234567890")
    sensor.publish("depot/meter", b'{"watts":13}', 1)
    expect(tab.card("Last message")).to_contain_text('"watts": 13')

    sensor.subscribe("depot/lamp", 1)
    tab.fill(Topic="depot/lamp", Payload="on")
    tab.button("Publish").click()
    expect(tab.card("3 topics")).to_be_visible()
    assert sensor.take().payload == b"on"
    with page.expect_download() as download:
        tab.button("Export JSON").click()
    exported = json.loads(download.value.path().read_text())
    assert [(each["topic"], each["payload"]) for each in exported] == [
        ("depot/gate", "closed"), ("depot/lamp", "on"), ("depot/meter", '{"watts":13}')]
    tab.screenshot("topics")

    tab.fill(Topic_filter="a/#/b")
    tab.button("Watch").click()
    expect(page.get_by_role("alert")).to_contain_text("must be a topic filter")
    for number in range(5100):
        sensor.publish(f"many/{number}", b"x", int(number % 100 == 99), retain=True)
    wait_until(lambda: broker.status()["retained"] == 5101, 30, "the retained messages")
    tab.fill(Topic_filter="many/#")
    tab.button("Watch").click()
    expect(tab.card("5,000 topics")).to_contain_text("4,800 more")
    expect(page.get_by_text("100 messages not shown")).to_be_visible()
    page.get_by_role("link", name="Cluster").click()
    expect(page.get_by_text("This node runs alone")).to_be_visible()
    wait_until(lambda: not broker.get("/v1/subscriptions?filter=many/%23")["subscriptions"], 30,
               "the end of the watch")


def test_the_cluster_page_follows_a_drain_a_lost_disk_and_the_refill(servers, open_tab):
    zones = [f"cluster_zone rack-{name}" for name in "abc"]
    with contextlib.closing(ReplicatedCluster(3, with_api(), own_lines=zones)) as cluster:
        servers.extend(cluster.nodes)
        nodes = cluster.start().nodes
        await_settled(nodes)
        tab = open_tab(nodes[0]).log_in("operator")
        page = tab.go("cluster")
        expect(tab.card("Replication")).to_contain_text("256 of 256 lanes")
        other = tab.card(f"Node {number_of(nodes[2])}")
        expect(other).to_contain_text("rack-c")
        expect(other).to_contain_text("256 of 256")
        expect(tab.card("Lanes").get_by_role("listitem")).to_have_count(256)
        other.get_by_role("button", name="Drain").click()
        expect(page.get_by_role("dialog")).to_contain_text(f"Drain node {number_of(nodes[2])} (")
        tab.screenshot("cluster")
        tab.confirm("Drain")
        expect(other).to_contain_text("It is safe to stop this node")

        wipe(nodes[2])
        expect(tab.card("Replication")).to_contain_text(re.compile(r"\D0 of 256 lanes"))
        expect(other).to_contain_text(re.compile(r"\D0 of 256"))
        tab.screenshot("cluster-degraded")
        expect(tab.go("overview").get_by_role("region", name="Health")).to_contain_text("problem")
        tab.screenshot("overview-problem")
        nodes[2].start()
        tab.go("cluster")
        expect(tab.card("Replication")).to_contain_text("256 of 256 lanes", timeout=120_000)
        page.close()
