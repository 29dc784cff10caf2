"""Inputs that are right, for the targets whose first right input no mutation finds.

A decoder that only ever sees what it refuses at the door is not fuzzed. SEEDS has, by target, what
gives them and a function that only a right input gets to; run.py fails if that was not reached.
"""
import gzip
import json
import pathlib
import struct
import subprocess
import sys
import zlib

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system" / "harness"))

# pylint: disable=wrong-import-position
import raw_websocket
from raw_mqtt import (PROPERTIES, V5, V311, Kind, Will, connect_packet, encode_properties, frame,
                      publish_packet, subscribe_packet, text)
from tokens import base64url


def mqtt():
    """Each property in each place, allowed there or not."""
    values = {"text": "a/b", "binary": "a/b", "pair": ("a", "b")}
    packets = []
    for name, wire in PROPERTIES.values():
        one = {name: values.get(wire, 1)}
        block = encode_properties(one)
        packets += [connect_packet("car", properties=one),
                    connect_packet("car", will=Will("a/b", qos=1, properties=one)),
                    publish_packet("a/b", b"x", 1, 7, properties=one),
                    subscribe_packet(7, [("$share/g/a/+/#", 1)], properties=one),
                    frame(Kind.CONNACK, b"\0\0" + block),
                    frame(Kind.PUBACK, b"\0\7\x80" + block),
                    frame(Kind.SUBACK, b"\0\7" + block + b"\1"),
                    frame(Kind.UNSUBSCRIBE, b"\0\7" + block + text("a/#")),
                    frame(Kind.UNSUBACK, b"\0\7" + block + b"\0"),
                    frame(Kind.DISCONNECT, b"\x80" + block),
                    frame(Kind.AUTH, b"\x18" + encode_properties({"authentication_method": "m",
                                                                  **one}))]
    old = connect_packet("car", V311, will=Will("a/b", qos=2), username="u", password="p")
    return [bytes([V311 - 3]) + old] + [bytes([V5 - 3]) + each for each in packets]


def websocket():
    request = raw_websocket.request("mqttv3.1, mqtt", Origin="http://a",
                                    Connection="keep-alive, Upgrade")
    forwarded = "unknown, [2001:db8::1]:80, 10.0.0.2:5, fd00::1"
    proxied = raw_websocket.request("mqtt", **{"X-Forwarded-For": forwarded})
    return [b"\0" + request, b"\x80" + request, b"\0" + proxied, b"\0" + forwarded.encode(),
            b"\0fd00::/8"]


def proxy():
    ssl = b"\x07\0\0\0\0" + b"\x21\0\x07TLSv1.3" + b"\x22\0\x04car1"
    body = bytes(12) + b"\x20\0" + bytes([len(ssl)]) + ssl
    return [b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0" + bytes([len(body)]) + body]


def exact_json():
    return [b'{"a":[1.50,-0,1e999,"1.5\\"",18446744073709551616],"b":{"c":0.25}}', b"-12.50E-3"]


def saved_file():
    return [b'Title\r\n\r\nunit;km\r\n"V ""1""";1.200,5\r\n', "a\tb\n1\t2\n".encode("utf-16"),
            b'[{"a":1,"b":"2"},{"b":"3","a":1}]', b'{"a":-nan,"b":"\\""}\0', b"car:00ff\n",
            b"Sun, 22 Nov 2026 9:01:00.5 PM GMT+09:00", b"20261122T090100Z", b"/a%2e/b/?c"]


def service_response():
    return [b'{"result":"allow","Ok":false}', b'{"result":{"error":"no"}}', b'"deny"']


def provisioning():
    make_csr = ["openssl", "req", "-new", "-newkey", "ed25519", "-nodes", "-subj", "/CN=a",
                "-keyout", "/dev/null"]
    csr = subprocess.run(make_csr, capture_output=True, text=True, check=True).stdout
    certificate = {"id": "a", "key": "b", "created_at": 1, "expires_at": 2, "imported": True}
    bodies = {"$provision/certificate": {"csr": csr, "parameters": {"name": "a"}},
              "$aws/certificates/create-from-csr/json": {"certificateSigningRequest": csr},
              "$aws/provisioning-templates/a/provision/json": {"certificateOwnershipToken": "a.b"},
              "car": {"acl": ["read a/%u"], "device_name": "a${name}", "configuration": {"a": ""}},
              "van": {"certificates": [certificate], "token": {"id": "a", "expires_at": 1}}}
    return [b"$aws/certificates/create/cbor\n\xa1\x61a\x01",
            *(f"{topic}\n{json.dumps(body)}".encode() for topic, body in bodies.items())]


def chirpstack():
    bodies = {"up": {"deduplicationId": "a", "time": "2026-01-01T00:00:00.5+00:00", "fPort": 1,
                     "object": {"a": {"b": 1}}, "rxInfo": [{"rssi": -1, "snr": 0.5}]},
              "ack": {"queueItemId": "a", "acknowledged": True, "fPort": 1, "data": "AQ=="},
              "log": {"code": "A", "description": "a", "context": {"queue_item_id": "a"}},
              "status": {"batteryLevel": 1, "margin": 1},
              "location": {"location": {"latitude": 1, "longitude": 2}}}
    return [f"application/a/device/0102030405060708/event/{kind}\n{json.dumps(body)}".encode()
            for kind, body in bodies.items()]


def aws_iot():
    return [b'{"state":{"desired":{"a":{"b":[1]}},"reported":null},"version":1,"clientToken":"t"}',
            b'{"status":"IN_PROGRESS","statusDetails":{"a":"1"},"expectedVersion":"1"}',
            b"$aws/things/a/shadow/name/n/update\n$aws/things/a/jobs/j/get\n$aws/rules/r/t\n"
            b"$aws/commands/things/a/executions/e/response/json\nuser?SDK=a&Version=1",
            b"AWS4-HMAC-SHA256 Credential=k/20260101/r/iotdata/aws4_request, "
            b"SignedHeaders=host;x-amz-date, Signature=00",
            b"POST /topics/a%2Fb?qos=1&retain=true HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}"
            b"POST /topics/a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n"]


def device_state():
    return [b'{"reported":{"a":{"b":[1,{"c":null}]},"d":1.0},"version":0,"client_token":"t"}\n'
            b'{"desired":{"a":null,"d":1},"reported":{"a":{"b":null}}}\na.b[0] = 1 and d < 2',
            b'{"reported":{"gps":{"Lat":"37.5","lng":127},"lat":1e1,"lon":-2}}',
            b'[["r: 5",{"lat":1,"lon":2}],["r",{"gps":"0,0","a":{},"b\\u0000":1}]]']


def decompress():
    plain = b"ab" * 40
    frames = [subprocess.run([name, "-c"], input=plain, capture_output=True, check=True).stdout
              for name in ("zstd", "lz4")]
    snappy = bytes.fromhex("ff060000734e61507059000e000095cf6b9f50046162fe0200360200")
    return [gzip.compress(plain) * 2, zlib.compress(plain), *frames, snappy, snappy[18:]]


def protobuf():
    def field(number, content):
        return bytes([number << 3 | 2, len(content)]) + content

    car = field(1, b"A7") + field(2, b"\x08\1\x10\2") + field(5, bytes(8)) + field(6, b"\0\1")
    source = (b'syntax = "proto3"; package p; import "google/protobuf/any.proto"; message A {'
              b"enum E { Z = 0; } optional string a = 1 [(x) = {y: 1}]; map<int32, E> b = 2;"
              b"oneof c { A d = 3; } repeated fixed64 e = 5; reserved 9; }")
    message = field(1, b"A") + field(2, field(1, b"a") + b"\x18\1\x20\1\x28\x09")
    descriptors = field(1, field(1, b"a.proto") + field(4, message))
    return [car + field(3, car) + field(4, b"\x08\1" + field(2, car)) + field(8, car),
            field(10, field(6, field(1, b"\x08\0"))) + field(11, b""),
            source + b"@@" + car, descriptors + b"@@" + car]


def http():
    return [b'{"name":"unlock"}',
            b'{"name":"x","payload":{"a":[1,2.5,"\\u00e4",null]},"expires_s":60}',
            b'{"name":"x","id":"a-1","group":"doors"}',
            b'{"name":"x","guard":{"condition":"speed = 0","max_age_s":5}}',
            b'{"command":{"name":"x"},"devices":["a"],"abort":{"failed_percent":5}}',
            b'{"command":{"name":"x"},"match":"c*","where":"a > 1","rate":1}',
            b'{"topic":"a","payload_base64":"AA==","qos":2,"retain":true}',
            b'{"name":"t","role":"viewer","devices":"c*","expires_s":1}',
            b'{"name":"x","payload":' + b"[" * 70 + b"]" * 70 + b"}"]


def rule():
    """Each operator and function on fields of the payload: those are what a device chooses."""
    payload = ('{"n":12.5,"i":-7,"t":"K\\u00e4MH","at":"2026-01-31T09:00:00.5+09:00","z":"+09:00",'
               '"p":{"lat":37.5},"s":[{"v":1},{"v":2}]}')
    expressions = """
        n + i | n - i | n * i | n / i | i % i | -i | n < i | t >= at | n != null | not (i = 1)
        | i > 0 or n > 0 and true | i in (1, -7) | t like 'K_M%' | p.lat is null | s[1].v
        | topic[1] | client_id | username | qos | retain | payload | if(i < 0, t, n)
        | coalesce(x, i) | received_at() | property(t) | parse_time(at) | iso_time(i, z)
        | hour(n, z) | weekday(i) | distance(n, i, p.lat, n) | abs(i) | round(n, i) | floor(n)
        | min(n, i) | max(n, i) | lower(t) | upper(t) | starts_with(t, z) | ends_with(t, z)
        | contains(t, z) | substring(t, n, i) | concat(t, i, p) | length(s) | number(t)
        | split(at, z)[i] | s[-1] | topic_from(i, t) | unwrap(p) | base64_hex(t) | bits(i, 1, n)
        | uint_be(payload_hex(), 1, 8) | int_le(payload_hex(), -i, 2)"""
    rules = [("", f"{each.strip()} as r", "", "${client_id}") for each in expressions.split("|")]
    rules.append(("n > i", "*, i as t", "s", "${t}-${p.lat}-${topic[2]}"))
    inputs = ["\n".join(("0" + where, *rest, payload)).encode() for where, *rest in rules]
    return inputs + [b"8\n\ns\tv > 1\tv as ${t}, n\tat\tp.lat, n\nk\n" + payload.encode(),
                     b"0\n\ns\tv > 1\tv as w\nk\n" + payload.encode(),
                     b"8\npayload as ${topic[2]}\n\t\t\t\tpayload\nk\n37.5,127",
                     b"<\n\ns\nk\n" + gzip.compress(payload.encode()),
                     b"1\n*\n\nk\n\xa1\x01\xbf\x21\x02\xff", b"2\n*\n\nk\n\x81\xff\x91\x01"]


def token():
    claims = (b'{"sub":"car","exp":1800000000,"nbf":1.5,"aud":["a"],"n":7,'
              b'"acl":{"read":["a/%c/#"],"write":["b/+"]}}')
    parts = (b'{"alg":"HS256"}', claims, bytes(32))
    key = (b"-----BEGIN PUBLIC KEY-----\n"
           b"MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE3i3vEwoDjQ41GRxBqt784MDjQcTs\n"
           b"vPXZFLBfe097BbsdzxwKRZ0/U7BDVTW6wRX9rTtPgMd4o0ka5t2UkWB3qg==\n"
           b"-----END PUBLIC KEY-----\n")
    return [".".join(map(base64url, parts)).encode(), claims, key]


def gossip():
    """News with a row: a member, its links, a tombstone."""
    node, other, nobody = b"\1" * 16, b"\2" * 16, bytes(16)
    version, address = struct.pack(">II", 1, 0), bytes(16) + b"\0\1"
    news = b"\1\5" + node + node + version + address + nobody + b"\1"
    rows = (node + version + b"\0" + address + nobody + bytes(10),
            node + version + b"\1" + other,
            node + version)
    return [news + struct.pack(">BH", kind, len(row)) + row for kind, row in enumerate(rows, 1)]


def replication():
    """A frame with a beat, and a block with a batch. Each has one entry of four bytes."""
    batch = b"\5\1data"
    rows = bytes([14, 3, 2, 9, 9, 10, 8, 1, 0, 0, 4, 17, 3, 9])
    beat = b"\1\0\x12\1\7" + batch + bytes([len(rows)]) + rows
    batches = b"\1" + batch + b"\1\0\0\0\0\4"
    block = bytes([1, 1, 7, 0, 1, 1, 3, 7, 0, 0, 0, 0])
    return [b"\7\1" + bytes([len(beat)]) + beat,
            b"\4" + struct.pack(">I", len(batches)) + batches + block]


def srv_answer():
    """RFC 2782; the names of the answer point into the question."""
    question = b"\5_naru\4_udp\5fleet\0" + struct.pack(">HH", 33, 1)
    record = struct.pack(">HHH", 0, 0, 7883) + b"\1a\xc0\x17"
    answer = b"\xc0\x0c" + struct.pack(">HHIH", 33, 1, 60, len(record)) + record
    return [struct.pack(">HHHHI", 1, 0x8180, 1, 1, 0) + question + answer]


def sink_service():
    """Each is a payload, and a response or a stored file."""
    keys = {"AccessKeyId": "k", "SecretAccessKey": "s", "Expiration": "2026-11-22T09:00:00Z"}
    xml = "".join(f"<{name}>{value}</{name}>" for name, value in keys.items())
    return [text.encode() for text in (
        '{"a":"x y","b":1795338000,"c":1.5,"d":true,"e":"2026-11-22","f":{"g":[1],"h":2}}',
        '{"errors":true,"items":[{"create":{"status":400,"error":{"type":"t","reason":"r"}}}]}',
        '{"Records":[{"ErrorCode":"c","SequenceNumber":"1"}],"__type":"a#b","message":"m"}',
        '{"Successful":[{"Id":"1"}],"Failed":[{"Id":"0","Code":"InvalidParameterValue"}]}',
        "naru-s3-journal 1\n0 0=1 1\nupload a.csv.gz\n0 0=3 2 1\n",
        '"a" int64\t"b" string\t"c" double\t"d" boolean\n1\t"\\u00e9"\t1.5\ttrue\n',
        "[default]\naws_access_key_id = k\n", repr(keys).replace("'", '"'),
        f"<R><Code>c</Code>{xml}</R>")]


def tag_sheets():
    return [b"Cars\n\ndevice;depot;km\ncar-1;north;1.200\ncar-2;;\n", b"depot=north"]


def zone():
    outline = [[179 + x / 8, x % 2] for x in range(34)] + [[184, 9], [179, 9]]
    polygon = {"type": "MultiPolygon", "coordinates": [[outline, [[180, 3], [181, 3], [181, 4]]]]}
    circle = {"type": "Feature", "properties": {"name": "a", "radius": 50},
              "geometry": {"type": "Point", "coordinates": [1, 2, 0]}}
    return [json.dumps(each).encode() for each in (
        {"type": "GeometryCollection", "geometries": [polygon]},
        {"type": "Polygon", "coordinates": [[[1, 1], [2, 1], [2, 2], [1, 1]]]},
        {"type": "FeatureCollection", "features": [circle],
         "crs": {"properties": {"name": "EPSG:4326"}}})]


SEEDS = {
    "sink_position": (lambda: [b"0:1,3:1f40", b";;10:z;;7:0", b"4 3 2 r7", b"9 1 2 7\n7 3"],
                      "check_rewound_marks"),
    "source_position": (lambda: [b"naru1 10 8 1008 7 2000"], "check_source_position"),
    "aws_iot": (aws_iot, "shadow_updated_json"),
    "firmware": (lambda: [b'{"name":"a","version":"1","size":1,"sha256":"' + b"0" * 64 + b'"}',
                          b'{"id":"c","step":"install","token":"t"}', b"bytes=1-2", b"0.5%",
                          b"${aws:iot:s3-presigned-url:https://s/b/a/1}",
                          b"<R><UploadId>u</UploadId></R>"], "firmware_payload"),
    "ban": (lambda: [key + b'\n{"reason":"r","created_at":1,"expires_at":0,"only_user":""}'
                     for key in (b"client/car", b"address/::ffff:10.0.0.0/104")], "describe_ban"),
    "chirpstack": (chirpstack, "downlink_id"),
    "clock_files": (lambda: [b"1 a -5 9000 0 1795330000000 0\n2 b 7 80 1795337000000 5 6\n",
                             b"1 500 1795330000000 9223372036854775807\n2 7 1795337000000 900\n"],
                    "check_floors"),
    "decompress": (decompress, "read_snappy_chunk"),
    "description": (lambda: [b'{"rules":{"r":{"from":["a/+","b"],"to":"s"}},"users":{}}',
                             b'{"zones":{"z":{"geojson":{"coordinates":[[[1.50,2],[3,4]]]}}}}'],
                    "append_indented"),
    "device_state": (device_state, "check_values"),
    "erasure": (lambda: [b'{"target":"/v1/devices/c%61r/commands"}', b"\2\2\4\x40\1a\1b",
                         b'{"started_at":1767260000000,"start":{"lat":1},"end":{"lat":2}}'],
                "check_blank"),
    "exact_json": (exact_json, "append_exact"),
    "gossip": (gossip, "body_size"),
    "history": (lambda: [b'{"samples":[{"t":5,"y":1,"x":2},{"t":4,"y":2,"x":2,"a":{"b":"7"}}]}',
                         b"\n".join(b'{"lat":%d,"ts":17e8}\n{"lon":3}' % n for n in range(6))],
                "thin_signal"),
    "http": (http, "check_command_id"),
    "mapping": (lambda: [b'a/${device}/${command.payload.to}\n{"a":"<${command.payload.to}>",'
                         b'"b":${command.payload}}\nresult.to = command.payload.to\n{"to":"x"}'],
                "append_plain"),
    "mqtt": (mqtt, "check_will_properties"),
    "protobuf": (protobuf, "append_json_text"),
    "provisioning": (provisioning, "parse_certificate"),
    "proxy": (proxy, "check_verified_name"),
    "published_command": (
        lambda: [b"$commands/car/send/unlock\nON",
                 b'$commands/car/send\n{"name":"unlock","id":"a","group":"doors","expires_s":9,'
                 b'"guard":{"condition":"speed = 0","max_age_s":5}}'], "submission_of_publish"),
    "replication": (replication, "read_beat"),
    "rule": (rule, "iso_time"),
    "saved_file": (lambda: [*saved_file(), *tag_sheets()], "choose_notations"),
    "service_response": (service_response, "check_denying_object"),
    "sink_service": (sink_service, "empty_body_of"),
    "srv_answer": (srv_answer, "check_target"),
    "token": (token, "values_of"),
    "websocket": (websocket, "upgrade_reply"),
    "zone": (zone, "feature_json"),
}
