"""Lists the configuration keys of a release, and checks that a build accepts them.

An entry is "SECTION: KEY VALUE", followed by "; KEY VALUE" for each line that it requires. A key
with a fixed set of values has an entry for each value.
"""
import collections
import re

from narud_server import naru_binary, narud_binary
from surface_commands import run

PREAMBLE = "stream s\n"
URL = "https://127.0.0.1:1"
AWS = {"region": "r", "aws_metadata_url": URL}
# The opening line of each section and the keys that it requires. {n} makes a name unique.
SECTIONS = {
    "global": ("", {}),
    "listener": ("listener auto 127.0.0.1", {}),
    "per-listener": ("listener auto 127.0.0.1", {}),
    "stream": ("stream s{n}", {}),
    "rule": ("rule r{n}", {"from": "a/#", "to": "s"}),
    "alert": ("alert a{n}", {"when": "speed > 0"}),
    "trip": ("trip t{n}", {"begin": "speed > 0"}),
    "zone": ("zone z{n}", {"file": "zone.json"}),
    "command_grant": ("command_grant g{n}", {"username": "u"}),
    "mapping": ("mapping m{n}", {"match": "m{n}-*", "topic": "m{n}/${device}"}),
    "sink kafka": ("sink kafka k{n}", {"from": "s", "brokers": "127.0.0.1:1", "topic": "t"}),
    "sink file": ("sink file f{n}", {"from": "s", "directory": "files{n}"}),
    "sink http": ("sink http h{n}", {"from": "s", "url": URL}),
    "sink s3": ("sink s3 b{n}", {"from": "s", "bucket": "bucket{n}", "endpoint": URL, **AWS}),
    "sink opensearch": ("sink opensearch o{n}", {"from": "s", "url": URL, "index": "i"}),
    "sink influxdb": ("sink influxdb i{n}", {"from": "s", "url": URL, "database": "d",
                                             "measurement": "m"}),
    "sink opentsdb": ("sink opentsdb t{n}", {"from": "s", "url": URL, "metric": "m"}),
    "sink postgres": ("sink postgres p{n}", {"from": "s", "url": "postgresql://127.0.0.1:1/d",
                                             "table": "t"}),
    **{f"sink {kind}": (f"sink {kind} a{{n}}",
                        {"from": "s", "stream_name": "s", "endpoint": URL, **AWS})
       for kind in ("kinesis", "firehose")},
    "sink sqs": ("sink sqs q{n}", {"from": "s", "queue_url": f"{URL}/1/q", **AWS}),
    "source kafka": ("source kafka q{n}", {"from": "t", "brokers": "127.0.0.1:1", "to": "a"}),
    "connection": ("connection c{n}", {"address": "127.0.0.1:1", "topic": "a/# out",
                                       "remote_clientid": "c{n}"}),
    "cluster": ("cluster c", {"cluster_key_file": "file"}),
}
FILES = {"zone.json": '{"type":"Polygon","coordinates":[[[0,0],[1,0],[1,1],[0,0]]]}',
         "report.proto": 'syntax = "proto3"; message Report { double speed = 1; }'}
SINGLE_SECTIONS = ("global", "cluster")  # A file has these once.
# These entries conflict with others of their section, so each gets its own file.
STANDALONE = ("per_listener_settings true", "clientid ", "firmware_", "oidc_")
# An entry or key, and the required key whose place it takes.
REPLACES = {"commands true": "to", "clientid": "remote_clientid", "local true": "username"}

# The rest is needed only for recording.
TLS = "certfile file; keyfile file"
MUTUAL_TLS = f"{TLS}; cafile file; require_certificate true"
# The recorder tries these in order, and records the first with which the release accepts a key.
VALUES = ["file", "127.0.0.1", "http://127.0.0.1:1/", "true", "a/# out", "s", "name text",
          "stderr", "660"]
# Tried first for these keys.
KEY_VALUES = {"column_types": "speed double", "dashboard_tile_url": URL + "/{z}/{x}/{y}.png",
              "bridge_tcp_keepalive": "60 10 3", "bridge_psk": "00ff", "header": "name text",
              "tag": "name text", "aws_sts_url": URL, "aws_metadata_url": URL,
              "jwt_role_map": "viewer staff", "api_sink_host": "127.0.0.1:1",
              "api_sink_secret": "name text", "time_zone": "+09:00", "position": "lat, lon",
              "encryption": "AES256", "proto_file": "report.proto", "proto_message": "Report",
              "default_message_expiry": "late/# 1h", "api_origin": URL, "oidc_issuer": URL,
              "firmware_url": URL, "firmware_s3_endpoint": URL, "firmware_s3_metadata_url": URL,
              "body_template": "${speed}", "result": "r{n}/${device}",
              "availability": "a{n}/${device}", "silent": "15m", "firmware_bucket": "bucket"}
AWS_KEYS = ["region r", "region r; aws_access_key_id a", "region r; aws_secret_access_key s"]
SINK = ["certfile file", "keyfile file", "username u", "password p", "format csv", "columns speed",
        "format parquet; columns speed", "encryption aws:kms", *AWS_KEYS]
FIRMWARE = "listener auto 127.0.0.1; protocol http_firmware"
MSK = "tls true; sasl_mechanism aws_msk_iam"
KAFKA = ["tls true", "sasl_username u", "sasl_token_file file", "sasl_mechanism oauthbearer",
         "tls true; certfile file", "tls true; keyfile file", "tls true; region r", MSK,
         *(f"{MSK}; {keys}" for keys in AWS_KEYS)]
REQUIRED_LINES = {
    "global": ["jwt_secret_file file", FIRMWARE, f"firmware_url {URL}; {FIRMWARE}",
               "oidc_client_id c", f"oidc_issuer {URL}", f"oidc_issuer {URL}; oidc_client_id c"],
    "command_grant": ["command c"],
    "mapping": ["result r{n}/${device}", "succeeded_when true", "via v",
                "result r{n}/${device}; succeeded_when true"],
    "listener": [TLS, MUTUAL_TLS, f"{TLS}; cafile file", "certfile file", "keyfile file",
                 "protocol websockets", "listener 0 /run/naru/mqtt.sock", "psk_file file",
                 "protocol http_api"],
    "per-listener": ["jwt_secret_file file"],
    "rule": ["split samples", "to $state", "lookup file", "lookup_key k", "proto_file report.proto",
             "payload protobuf; proto_file report.proto", "payload protobuf"],
    "alert": ["silent 1m"],
    **{section: SINK for section in SECTIONS if section.startswith("sink")},
    "sink kafka": KAFKA,
    "source kafka": KAFKA,
    "connection": ["bridge_cafile file", "remote_username u", "bridge_psk 00ff",
                   "bridge_identity i",
                   "bridge_cafile file; bridge_certfile file",
                   "bridge_cafile file; bridge_keyfile file"],
}
NOT_IN_THE_REFERENCE = ["global: port 1883", "global: bind_address 127.0.0.1",
                        "global: include_dir empty"]


def render(section, entries):
    """Returns a configuration file that holds these entries of one section."""
    opening, required = SECTIONS[section]
    blocks = []
    for entry in entries:
        lines = [line.split(" ", 1) for line in entry.split("; ")]
        keys = {**required, **dict(lines)}
        keys.pop(REPLACES.get(entry) or REPLACES.get(lines[0][0]), None)
        blocks.append(keys)
    if section in SINGLE_SECTIONS:  # Only a key with a fixed set of values occurs repeatedly.
        lines = dict.fromkeys(f"{key} {value}" for keys in blocks for key, value in keys.items())
        return "\n".join([opening, *lines, PREAMBLE])
    text = "per_listener_settings true\n" if section == "per-listener" else ""
    for number, keys in enumerate(blocks):
        first = f"listener {keys.pop('listener')}" if "listener" in keys else opening
        lines = [first, *(f"{key} {value}" for key, value in keys.items()), ""]
        text += "\n".join(lines).replace("{n}", str(number))
    return text + PREAMBLE


def find_errors(section, entries, directory):
    """Returns narud's errors for these entries, or "" if it accepts all of them.

    narud --dump validates every line. It opens no socket, and reads only FILES."""
    for name, text in FILES.items():
        (directory / name).write_text(text)
    (directory / "empty").mkdir(exist_ok=True)
    (directory / "naru.conf").write_text(render(section, entries))
    done = run([narud_binary(), "-c", "naru.conf", "--dump"], cwd=directory)
    return "" if done.returncode == 0 else f"exit status {done.returncode}\n{done.stderr}"


def check_configuration(lines, directory):
    """Returns narud's errors for a recorded list, or "" if it accepts every entry."""
    files = collections.defaultdict(list)
    for line in lines:
        section, entry = line.split(": ", 1)
        files[section, entry if entry.startswith(STANDALONE) else ""].append(entry)
    return "".join(find_errors(section, entries, directory)
                   for (section, _), entries in files.items())


def read_reference():
    """Yields (section, key, values) from `naru config reference`. No values: any string."""
    for chapter in run([naru_binary(), "config", "reference"]).stdout.split("\n## ")[1:]:
        title = chapter.splitlines()[0]
        rows = [line.split(" | ") for line in chapter.splitlines() if line.startswith("| `")]
        if "mosquitto" in title:
            for keys, fate, _ in rows:
                accepted = re.findall("unless `(.*)`", fate)
                if accepted or "ignored" in fate:
                    yield from (("global", key, accepted) for key in keys.strip("|` ").split())
        elif title != "Profiles":
            section = ("per-listener" if "per_listener" in title else
                       next(name for name in SECTIONS if title.lower().startswith(name)))
            for key, kind, default, *_ in rows:
                if re.fullmatch(r"[\w.-]+(, [\w.-]+)+", kind):
                    values = kind.split(", ")
                elif kind == "boolean":
                    values = ["true", "false"]
                else:
                    values = [default] if default else []
                yield section, key.strip("|` "), values


def collect_configuration(directory):
    """Returns an entry for each key and each fixed value that the release accepts."""
    def find_entry(section, key, values):
        entries = (f"{key} {value}; {required}".removesuffix("; ") for value in values
                   for required in ["", *REQUIRED_LINES.get(section, [])]
                   if f"; {key} " not in f"; {required}")
        return next((f"{section}: {entry}" for entry in entries
                     if not find_errors(section, [entry], directory)), None)

    lines, invalid = set(NOT_IN_THE_REFERENCE), []
    for section, key, values in read_reference():
        known = SECTIONS[section][1].get(key) or KEY_VALUES.get(key)
        strings = [known, *VALUES] if known else VALUES
        found = [find_entry(section, key, each) for each in [[v] for v in values] or [strings]]
        if not any(found):
            invalid.append(f"{section}: {key}")
        lines.update(filter(None, found))
    assert not invalid, f"no valid value for {invalid}; extend VALUES or REQUIRED_LINES"
    return lines
