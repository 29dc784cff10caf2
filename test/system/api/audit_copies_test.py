"""An audit record needs the role admin in the dead letters too."""
import contextlib
import json

from http_api import client_of, create_token, with_api
from narud_server import wait_until
from scripted_http import Response, ScriptedServer

LETTERS = "/v1/streams/dead-letter"


def reject_finance(request):
    return Response(400 if b"finance" in request.body else 200)


def test_only_an_admin_reads_or_redrives_a_rejected_audit_record(start_broker, join):
    with contextlib.closing(ScriptedServer(reject_finance)) as target:
        broker = start_broker(with_api(f"api_sink_host 127.0.0.1:{target.port}"),
                              "stream s\n\nrule r\nfrom in\nto s\nkey ${id}\n")
        admin, operator = client_of(broker), client_of(broker, "operator")
        sink = {"kind": "http", "from": "audit", "url": target.url}
        admin.put("/v1/sinks/siem", sink).expect(201)
        create_token(broker, "viewer", "finance")

        def is_rejected():
            # A sink stalls rather than bury a record, until its target has accepted another one.
            create_token(broker, "viewer")
            return broker.records("dead-letter")

        wait_until(is_rejected, 60)
        join(broker).publish("in", b"no key", 1)

        assert "finance" in json.dumps(admin.get(f"{LETTERS}/records").expect())
        for query in "", "?consumer=c", "?messages=true", "?limit=1", "?local=true":
            records = operator.get(f"{LETTERS}/records{query}").expect()["records"]
            assert [record["topic"] for record in records] == ["in"]
        with operator.events(f"{LETTERS}/records?from=earliest") as events:
            assert events.next_json()["topic"] == "in"
        assert operator.post(f"{LETTERS}/redrive", {}).expect()["taken"] == 0
        assert admin.post(f"{LETTERS}/redrive", {}).expect()["taken"] == 1
