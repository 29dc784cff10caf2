"""Stored shadows and access keys open."""

import contextlib
import json

from aws_fleet import iot_data
from cluster_actions import await_format
from http_api import with_api
from narud_server import Server
from release_files import FORMATS_DIRECTORY, extract


def test_stored_shadows_and_keys_open():
    with contextlib.closing(Server(with_api("aws_iot true"))) as broker:
        extract(FORMATS_DIRECTORY / "aws_iot.tar.xz", broker.data)
        key_file = (broker.data / "key.json").replace(broker.directory / "key.json")
        await_format([broker.start()])
        with iot_data(broker, json.loads(key_file.read_text())) as backend:
            assert backend.list_named_shadows_for_thing(thingName="car")["results"] == ["kept"]
            for options in ({}, {"shadowName": "kept"}):
                shadow = json.load(backend.get_thing_shadow(thingName="car", **options)["payload"])
                assert (shadow["state"]["desired"], shadow["version"]) == ({"a": 1}, 1)
