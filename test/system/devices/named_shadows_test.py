"""Named shadows beside the routes that go through all devices."""
import json

from http_api import client_of, with_api
from raw_mqtt import V5


def test_things_with_named_shadows_are_listed_and_selected_once(start_broker, join):
    broker = start_broker(with_api("aws_iot true\nshards 3\n"))
    api, update = client_of(broker), {"state": {"reported": {"version": 1}}}
    things = [f"car{number}" for number in range(10)]
    for thing in things[1:]:
        join(broker, V5, thing).publish(f"$aws/things/{thing}/shadow/name/ota/update",
                                        json.dumps(update), 1)
    api.post("/v1/devices/car0/shadow?shadow=ota", update).expect()  # It has never connected.
    for order in "id", "last_seen", "queued":
        listed = api.get(f"/v1/devices?sort={order}").expect()["devices"]
        assert sorted(each["id"] for each in listed) == things
    campaign = {"command": {"name": "lock"}, "match": "*", "dry_run": True}
    assert api.post("/v1/campaigns", campaign).expect()["devices"] == len(things)
