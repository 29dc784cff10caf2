"""OpenStreetMap's tiles. The browser resolves the tile host to a server on loopback."""
import http.server
import re
import ssl
import threading

import pytest
from playwright.sync_api import expect

from certificates import openssl
from command_devices import report
from dashboard_browser import Tab, launch
from http_api import with_api

HOST = "tile.openstreetmap.org"
TILE = (b'<svg xmlns="http://www.w3.org/2000/svg" width="256" height="256">'
        b'<path d="M0 0h256v256H0z" fill="#eed" stroke="#fff" stroke-width="9"/></svg>')


class TileHandler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests.append((self.path, self.headers))
        body = b"" if self.server.is_down else TILE
        self.send_response(200 if body else 503)
        self.send_header("Content-Type", "image/svg+xml")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@pytest.fixture
def tiles(tmp_path):
    key, certificate = tmp_path / "tiles.key", tmp_path / "tiles.crt"
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
            "-subj", "/CN=tiles", "-keyout", key, "-out", certificate)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), TileHandler) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        server.requests, server.is_down = [], False
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


def test_streets_are_fetched_only_while_they_are_on(start_broker, browser, tiles):
    broker = start_broker(with_api())
    report(broker, "car1", lat=37.5, lon=127)
    with launch(browser.browser_type, {HOST: tiles.server_port}) as redirected:
        tab = Tab(redirected, broker, ignore_https_errors=True).log_in("viewer")
        page = tab.go("fleet/car1")
        expect(tab.card("Position")).to_contain_text("OpenStreetMap sees your IP address")
        tab.button("Zoom out").click()
        assert (tab.other_requests, tiles.requests) == ([], [])

        tab.button("Show streets").click()
        expect(page.locator(".leaflet-tile-loaded").first).to_be_visible()
        expect(page.locator(".map-credit")).to_have_text("© OpenStreetMap contributors")
        tab.screenshot("streets")
        assert tiles.requests
        for path, headers in tiles.requests:
            assert re.fullmatch(r"/\d+/\d+/\d+\.png", path)
            assert (headers["Host"], headers["Referer"]) == (HOST, tab.url + "/")
            assert tab.token not in str(headers) and "Cache-Control" not in headers

        tiles.is_down = True
        page.reload()
        expect(tab.card("Position")).to_contain_text("cannot load the streets")
        tab.button("Hide streets").click()
        expect(page.locator(".leaflet-tile")).to_have_count(0)
        tab.other_requests.clear()
        page.reload()
        expect(tab.button("Show streets")).to_be_visible()
        tab.button("Zoom out").click()
        assert (tab.other_requests, tab.faults) == ([], [])
