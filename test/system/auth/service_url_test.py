"""The credentials in the URL of an authentication service stay secret."""

import subprocess

import pytest

from narud_server import naru_binary


@pytest.mark.parametrize("flags", [[], ["--json"]])
def test_a_dump_hides_only_urls_with_credentials(flags, tmp_path):
    file = tmp_path / "naru.conf"
    file.write_text("listener auto 127.0.0.1\nauth_http_url http://naru:sesame@127.0.0.1/auth\n"
                    "acl_http_url http://127.0.0.1/acl\n")
    dump = subprocess.check_output([naru_binary(), *flags, "config", "dump", file], text=True)
    assert "sesame" not in dump and "http://127.0.0.1/acl" in dump
