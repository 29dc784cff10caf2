"""An admin defines, tests, changes and deletes a sink in the dashboard."""

import contextlib

from playwright.sync_api import expect

from http_api import with_api
from scripted_http import ScriptedServer


def test_a_sink_is_defined_in_a_form(start_broker, open_tab):
    with contextlib.closing(ScriptedServer()) as hook:
        grants = f"api_sink_secret key s3cret\napi_sink_host 127.0.0.1:{hook.port} secret=key"
        broker = start_broker(with_api(grants))
        tab = open_tab(broker).log_in()
        page = tab.go("pipeline")
        page.get_by_role("link", name="New sink").click()
        expect(tab.card("Permitted hosts")).to_contain_text("${secret:key}")
        page.get_by_role("combobox", name="Kind").select_option("postgres")
        tab.fill(Name="backend", table="unused", **{"from": "telemetry"})
        page.get_by_role("combobox", name="Kind").select_option("http")
        tab.fill(url=hook.url, header="X-Key plain")
        tab.button("Save sink").click()
        expect(page.get_by_role("alert")).to_contain_text("api_sink_secret")
        tab.screenshot("sink-form")
        tab.fill(header="X-Key ${secret:key}")
        tab.button("Save sink").click()

        page.get_by_role("link", name="backend").click()
        tab.button("Test").click()
        expect(page.get_by_role("main")).to_contain_text("The test passed")
        assert hook.requests[-1].headers["X-Key"] == "s3cret"
        tab.screenshot("sink")
        page.get_by_text("More options").click()
        tab.fill(timeout="5s")
        tab.button("Save sink").click()
        page.get_by_role("link", name="backend").click()
        stored = broker.get("/v1/sinks/backend")
        assert (stored["timeout"], stored["header"]) == ("5s", "X-Key ${secret:key}")
        tab.button("Delete").click()
        tab.confirm("Delete")
        assert broker.get("/v1/sinks")["sinks"] == []

        operator = open_tab(broker).log_in("operator")
        expect(operator.go("sinks").get_by_role("main")).to_contain_text("cannot define sinks")
