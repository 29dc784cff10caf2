"""The dashboard shows expiring certificates and LoRaWAN devices."""

import contextlib

from playwright.sync_api import expect

from chirpstack import emit, new_eui
from device_ca import DeviceCa, set_template
from http_api import with_api


def test_expiring_certificates_are_listed_and_can_be_revoked(start_broker, open_tab, tmp_path):
    with contextlib.closing(DeviceCa(tmp_path)) as ca:
        broker = start_broker(ca.settings())
        set_template(broker)
        car = ca.join(broker, ca.issue(broker, "soon", "--expires", "73h", "--template", "car"))
        ca.issue(broker, "later", "--expires", "60d", "--claim", "--template", "car")
        tab = open_tab(broker).log_in()
        tab.page.get_by_role("link", name="1 certificate").click()
        rows = tab.card("Expiring and not renewed").locator("tbody tr")
        expect(rows).to_contain_text(["soonvalidin 3 days"])
        tab.button("90 days").click()
        expect(rows).to_contain_text(["soon", "later (claim)"])
        tab.screenshot("certificates")
        rows.first.get_by_role("button", name="Revoke").click()
        tab.confirm("Revoke")
        car.expect_refusal(0x98)
        expect(rows).to_have_count(1)

        viewer = open_tab(broker).log_in("viewer")
        viewer.go("certificates?days=all")
        expect(viewer.card("All certificates")).to_contain_text("revoked")
        expect(viewer.button("Revoke")).to_have_count(0)


def test_a_lorawan_device_is_neither_online_nor_offline(start_broker, open_tab, join):
    broker, eui = start_broker(with_api("chirpstack true")), new_eui()
    emit(join(broker), "up", eui, object={"level": 0.5, "lat": 37.5, "lon": 127.0})
    tab = open_tab(broker).log_in()
    tab.go("fleet")
    expect(tab.card("Devices").get_by_role("row").filter(has_text=eui)).to_contain_text("LoRaWAN")
    tab.screenshot("lorawan-fleet")
    tab.page.get_by_role("link", name=eui).click()
    expect(tab.page.get_by_role("main")).to_contain_text("level")
    tab.screenshot("lorawan-device")
    tab.go("certificates")
    expect(tab.page.get_by_role("main")).to_contain_text("There is no device CA")
