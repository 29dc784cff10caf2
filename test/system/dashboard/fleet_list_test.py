"""The fleet's list: its tag columns and their order, bans, and an export that is imported again."""

import csv
import io

from playwright.sync_api import expect

from dashboard_browser import SECTIONS, expect_accessible
from http_api import client_of, with_api
from raw_mqtt import V5

PHONE = {"width": 390, "height": 844}


def set_tags(site, sheet):
    client_of(site).post("/v1/tags", sheet.encode()).expect()


def all_tags(site):
    return {each["id"]: each["tags"] for each in site.get("/v1/devices")["devices"]}


def export(tab):
    with tab.page.expect_download() as download:
        tab.button("Export CSV").click()
    return list(csv.DictReader(io.StringIO(download.value.path().read_text("utf-8-sig"))))


def preview(tab, text):
    tab.button("Import tags").click()
    file = {"name": "cars.csv", "mimeType": "text/csv", "buffer": text.encode("utf-8-sig")}
    tab.page.get_by_label("CSV file").set_input_files(file)
    return tab.page.get_by_role("dialog")


def save_as_spreadsheet(rows):
    """Saves with semicolons, and rewrites each cell that is a number."""

    def rewrite(cell):
        try:
            return f"{float(cell):g}".replace(".", ",")
        except ValueError:
            return cell

    saved = io.StringIO()
    cells = [[rewrite(cell) for cell in row.values()] for row in rows]
    csv.writer(saved, delimiter=";").writerows([list(rows[0]), *cells])
    return saved.getvalue()


def test_an_import_changes_what_was_edited_and_previews_removals(start_broker, open_tab):
    site = start_broker(with_api(), SECTIONS)
    notes = ["007", "1.10", "352093081234567", "=1+1", "+49 30", "'t Zandt", "-5", "Köln; 3"]
    set_tags(site, "device,depot,note\n" + "".join(f"0{n},north,{notes[n]}\n" for n in range(8)))
    tags = all_tags(site)
    tab = open_tab(site).log_in("commander")
    tab.go("fleet?tags=depot,note&signals=speed")
    rows = export(tab)
    rows[0]["tag.depot"] = tags["00"]["depot"] = "south"
    expect(preview(tab, save_as_spreadsheet(rows))).to_contain_text(
        "This changes 1 of 8 devices. Tags: depot, note."
    )
    tab.confirm("Import")
    assert all_tags(site) == tags

    dialog = preview(tab, "device,depot\n01,\n02,\nO3,west\n")
    expect(dialog).to_contain_text("Removes 2 tags")
    expect(dialog.get_by_role("listitem")).to_have_text(["depot of 01", "depot of 02", "O3"])
    tab.screenshot("import-preview")
    tab.page.set_viewport_size(PHONE)
    expect_accessible(tab.page)
    tab.screenshot("import-preview-phone")
    assert all_tags(site) == tags


def test_the_list_keeps_its_columns_sorts_numbers_and_marks_bans(start_broker, open_tab, join):
    site = start_broker(with_api(), SECTIONS)
    set_tags(site, "device,depot\n" + "".join(f"car-{n:02},north\n" for n in range(60)))
    set_tags(site, "device,colour\n" + "".join(f"car-{n},red\n" for n in range(50, 60)))
    join(site, V5, "car-53", username="thief").disconnect()
    for ban in "client/car-51", "user/thief":
        client_of(site).put(f"/v1/bans/{ban}", {}).expect(201)
    tab = open_tab(site).log_in("viewer")
    page, card = tab.go("fleet"), tab.card("Devices")
    headings = card.get_by_role("columnheader")
    expect(headings.nth(2)).to_have_text("depot")
    tab.button("Next").click()
    expect(card.get_by_role("link")).to_have_count(10)
    expect(headings.nth(2)).to_have_text("depot")
    assert [name for name in export(tab)[0] if name.startswith("tag.")] == ["tag.depot"]
    banned = card.get_by_role("row").filter(has_text="banned")
    expect(banned.get_by_role("link")).to_have_text(["car-51", "car-53"])
    tab.screenshot("fleet-banned")

    orders = {
        "weight": ["-10", "-2", "1.125", "1.25", "1.5", "n/a"],
        "board": ["2", "3.1", "3.9", "3.10", "3.11", "10.0"],
    }
    for key, values in orders.items():
        rows = "".join(f"van-{n},{value}\n" for n, value in enumerate(reversed(values)))
        set_tags(site, f"device,{key}\n{rows}")
        tab.go(f"fleet?search=van&tags={key}&sort=tag.{key}")
        expect(card.locator("td:nth-child(3)")).to_have_text(values)

    page.set_viewport_size(PHONE)
    tab.go("fleet?search=car-5")
    expect(banned).to_have_count(2)
    tab.screenshot("fleet-banned-phone")

    limited = open_tab(site).log_in("viewer", devices="car-*")
    limited.go("fleet")
    limited.fill(Device=" car-07 ")
    limited.button("Open").click()
    expect(limited.page).to_have_url(f"{limited.url}/#/fleet/car-07")
