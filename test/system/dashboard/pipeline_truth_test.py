"""The pages of campaigns, topics, sinks and dead letters show what the broker has."""

import contextlib
import json

from playwright.sync_api import expect

from command_devices import report
from dashboard_browser import SECTIONS
from http_api import with_api
from narud_server import wait_until
from scripted_http import Response, ScriptedServer
from sink_destinations import STREAM
from stored_reports import send_reports

SOURCE = {"name": "orders", "kind": "kafka", "state": "receiving", "lag": 0, "lost_records": 7}


def test_a_campaign_that_exists_is_not_offered_again(start_broker, open_tab):
    broker = start_broker(with_api(), SECTIONS)
    report(broker, "bus1", speed=0)
    tab = open_tab(broker).log_in()

    def review(campaign_id):
        tab.go("commands").get_by_text("More options").click()
        tab.fill(Command="lock", Devices="bus*", Id_of_the_campaign=campaign_id)
        tab.button("Review and start").click()

    review("night")
    tab.confirm("Start campaign")
    tab.page.wait_for_url("**/commands/night")
    review("night")
    expect(tab.card("New campaign")).to_contain_text("exists already, so nothing will be sent")
    expect(tab.page.get_by_role("dialog")).to_have_count(0)
    tab.screenshot("campaign-exists")


def test_retained_messages_follow_a_pause_and_a_reconnect(start_broker, open_tab, join):
    broker = start_broker(with_api())
    client = join(broker)

    def retain(**payloads):
        for name, payload in payloads.items():
            client.publish(f"cfg/{name}", payload, 1, retain=True)

    def exported():
        with page.expect_download() as download:
            tab.button("Export JSON").click()
        messages = json.loads(download.value.path().read_text())
        return {each["topic"]: each["payload"] for each in messages}

    retain(a="old", b="old", c="old", d="old")
    tab = open_tab(broker).log_in("viewer")
    page = tab.go("topics")
    expect(tab.card("4 topics")).to_be_visible()
    client.publish("lamp", "on", 1)
    expect(tab.card("5 topics")).to_be_visible()
    tab.button("Pause").click()
    wait_until(lambda: not broker.get("/v1/subscriptions")["subscriptions"], 30, "the pause")
    retain(a="new", b="")
    tab.button("Resume").click()
    expect(tab.card("4 topics")).to_contain_text("3 topics")
    assert exported() == {"cfg/a": "new", "cfg/c": "old", "cfg/d": "old", "lamp": "on"}
    retain(c="")
    expect(tab.card("3 topics")).to_be_visible()
    tab.screenshot("topics-resumed")

    def end_at_once(route):
        route.fulfill(content_type="text/event-stream", body="")

    page.route("**/v1/topics?*", end_at_once, times=1)
    page.reload()
    expect(page.get_by_role("button", name="d retained old")).to_be_visible()
    retain(a="newer", d="")
    expect(tab.card("1 topic")).to_contain_text("newer")
    assert exported() == {"cfg/a": "newer"}


def test_a_sink_shows_its_loss_and_is_tested_only_as_saved(start_broker, open_tab):
    def add_source(route):
        route.fulfill(json={**route.fetch().json(), "sources": [SOURCE]})

    with contextlib.closing(ScriptedServer()) as hook:
        stream = STREAM.replace("stream reports", "stream reports\nretention_bytes 1M")
        broker = start_broker(with_api(f"api_sink_host 127.0.0.1:{hook.port}"), stream)
        definition = {"kind": "http", "from": "reports", "url": f"{hook.url}/good"}
        hook.script = lambda request: Response(200 if request.target == "/good" else 500)
        assert broker.api("PUT", "/v1/sinks/backend", definition)[0] == 201

        def sink():
            return broker.get("/v1/sinks")["sinks"][0]

        wait_until(lambda: broker.api("POST", "/v1/sinks/backend/pause")[0] == 200, 30, "the sink")
        wait_until(lambda: sink()["state"] == "paused", 30, "the pause")
        send_reports(broker, range(200), 10_000, topic="report/{}")
        tab = open_tab(broker).log_in()
        page = tab.go("pipeline")
        wait_until(lambda: sink()["lost"], 60, "retention")
        tab.button("Resume").click()
        wait_until(lambda: sink()["lag"] == 0, 60, "the delivery")
        lost = sink()["lost"]
        page.route("**/v1/sinks", add_source)
        expect(page.get_by_role("list", name="Sinks")).to_contain_text(f"0 records · {lost} lost")
        for text in f"Sink backend has lost {lost} record", "Source orders has lost 7 records":
            expect(tab.card("Sinks and sources")).to_contain_text(text)
        tab.screenshot("pipeline-loss")
        page.unroute_all(behavior="wait")

        page.get_by_role("link", name="backend").click()
        expect(page.get_by_role("heading", level=1)).to_have_text("backend")
        expect(page.get_by_role("main")).to_contain_text(f"has lost {lost} record")
        form = tab.card("Sink")
        tab.button("Test").click()
        expect(form).to_contain_text("The test passed")
        tab.fill(url=f"{hook.url}/bad")
        expect(tab.button("Test")).to_be_disabled()
        expect(form).to_contain_text("Save the changes before you test them")
        expect(form).not_to_contain_text("The test passed")
        tab.screenshot("sink-edited")
        tab.fill(url=definition["url"])
        expect(tab.button("Test")).to_be_enabled()


def test_redriven_dead_letters_are_hidden_or_marked(start_broker, open_tab, join):
    broker = start_broker(with_api(), SECTIONS)
    rule = {"from": "doors/+", "to": "telemetry", "key": "${vin}"}
    assert broker.api("PUT", "/v1/rules/doors", rule)[0] == 201
    door = join(broker)
    for number, payload in enumerate(['{"id": "a"}', '{"id": "b"}', '{"other": "c"}']):
        door.publish(f"doors/{number}", payload, 1)
    tab = open_tab(broker).log_in("operator")
    tab.go("pipeline")
    letters = tab.card("Dead letters")
    rows = letters.locator("tbody tr")
    expect(rows).to_have_count(3)

    def redrive(key, outcome):
        assert broker.api("PUT", "/v1/rules/doors", rule | {"key": key})[0] == 200
        tab.button("Redrive").click()
        tab.confirm("Redrive")
        expect(letters).to_contain_text(outcome)

    redrive("${id}", "2 stored, 1 failed again")
    expect(rows).to_have_count(1)
    expect(rows).to_contain_text("doors/2")
    for view in "All", "Last hour":
        tab.button(view).click()
        expect(tab.button(view)).to_have_attribute("aria-pressed", "true")
        expect(rows.filter(has_text="redriven")).to_have_count(3)
        expect(rows.locator(".badge.bad")).to_have_count(1)
    tab.screenshot("dead-letters-redriven")
    tab.button("Not redriven").click()
    redrive("${topic[1]}", "1 stored, 0 failed again")
    expect(letters).to_contain_text("All dead letters are redriven")


def test_the_pipeline_drops_no_fault_of_an_answer(start_broker, open_tab, tmp_path):
    def amend(route, change):
        page.route(f"**/v1/{route}", lambda each: each.fulfill(json=change(each.fetch().json())))

    def add_problem(kind):
        problem = {"problem": f"These {kind} are not loaded"}
        amend(kind, lambda answer: {kind: [each | problem for each in answer[kind]]})

    sink = f"sink file archive\nfrom telemetry\ndirectory {tmp_path}/archive\n"
    tab = open_tab(start_broker(with_api(), SECTIONS + sink)).log_in()
    page, main = tab.page, tab.page.get_by_role("main")
    add_problem("rules")
    add_problem("streams")
    amend("sinks/archive/pause", lambda answer: answer | {"stored": False})
    amend("rules/*/test", lambda answer: answer | {"lookup_miss": "no row", "other_keys": ["van"]})
    tab.go("pipeline")
    for column in "Rules", "Streams":
        expect(page.get_by_role("list", name=column)).to_contain_text("failed")
    tab.button("Pause").click()
    expect(main).to_contain_text("The change is not stored")
    for address, kind in ("rules/telemetry", "rules"), ("streams/telemetry", "streams"):
        tab.go(address)
        expect(main).to_contain_text(f"These {kind} are not loaded")
        tab.screenshot(f"problem-{kind}")
    tab.go("rules")
    tab.fill(From_topics="vehicles/#", To_stream="telemetry")
    tab.button("Try").click()
    for text in "No row.", "Further keys, not shown below: van":
        expect(tab.card("Try it on a sample")).to_contain_text(text)
    tab.screenshot("trial-findings")
    page.unroute_all(behavior="wait")
