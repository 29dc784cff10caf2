"""Lists the configuration keys of a release, and checks that a build accepts them.

An entry is "SECTION: KEY VALUE", followed by "; KEY VALUE" for each line that it requires. A key
with a fixed set of values has an entry for each value.
"""
import collections
import re

from narud_server import naru_binary, narud_binary
from surface_commands import run

PREAMBLE = "stream s\n"
# The opening line of each section and the keys that it requires. {n} makes a name unique.
SECTIONS = {
    "global": ("", {}),
    "listener": ("listener auto 127.0.0.1", {}),
    "per-listener": ("listener auto 127.0.0.1", {}),
    "stream": ("stream s{n}", {}),
    "rule": ("rule r{n}", {"from": "a/#", "to": "s"}),
    "sink kafka": ("sink kafka k{n}", {"from": "s", "brokers": "127.0.0.1:1", "topic": "t"}),
    "sink file": ("sink file f{n}", {"from": "s", "directory": "files{n}"}),
    "source kafka": ("source kafka q{n}", {"from": "t", "brokers": "127.0.0.1:1", "to": "a"}),
    "connection": ("connection c{n}", {"address": "127.0.0.1:1", "topic": "a/# out",
                                       "remote_clientid": "c{n}"}),
    "cluster": ("cluster c", {"cluster_key_file": "file"}),
}
SINGLE_SECTIONS = ("global", "cluster")  # A file has these once.
# These entries conflict with others of their section, so each gets its own file.
STANDALONE = ("per_listener_settings true", "clientid ")
# An entry or key, and the required key whose place it takes.
REPLACES = {"commands true": "to", "clientid": "remote_clientid"}

# The rest is needed only for recording.
TLS = "certfile file; keyfile file"
MUTUAL_TLS = f"{TLS}; cafile file; require_certificate true"
# The recorder tries these in order, and records the first with which the release accepts a key.
VALUES = ["file", "127.0.0.1", "http://127.0.0.1:1/", "true", "a/# out", "s", "name text",
          "stderr", "660"]
KAFKA = ["tls true", "sasl_username u", "sasl_token_file file", "sasl_mechanism oauthbearer",
         "tls true; certfile file", "tls true; keyfile file"]
REQUIRED_LINES = {
    "global": ["jwt_secret_file file"],
    "listener": [TLS, MUTUAL_TLS, f"{TLS}; cafile file", "certfile file", "keyfile file",
                 "protocol websockets", "listener 0 /run/naru/mqtt.sock"],
    "per-listener": ["jwt_secret_file file"],
    "rule": ["split samples"],
    "sink kafka": KAFKA,
    "sink file": ["format csv"],
    "source kafka": KAFKA,
    "connection": ["bridge_cafile file", "remote_username u",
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

    narud --dump validates every line. It opens no socket, and the named files need not exist."""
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
                if kind.startswith("one of "):
                    values = kind.removeprefix("one of ").split(", ")
                elif kind == "true or false":
                    values = ["true", "false"]
                else:
                    values = [] if default == "not set" else [default]
                yield section, key.strip("|` "), values


def collect_configuration(directory):
    """Returns an entry for each key and each fixed value that the release accepts."""
    def find_entry(section, key, values):
        entries = (f"{key} {value}; {required}".removesuffix("; ") for value in values
                   for required in ["", *REQUIRED_LINES.get(section, [])]
                   if f"; {key} " not in f"; {required}")
        return next((f"{section}: {entry}" for entry in entries
                     if not find_errors(section, [entry], directory)), None)

    lines = set(NOT_IN_THE_REFERENCE)
    for section, key, values in read_reference():
        found = [find_entry(section, key, each) for each in [[v] for v in values] or [VALUES]]
        assert any(found), f"no valid value for {key} in {section}; extend VALUES or REQUIRED_LINES"
        lines.update(filter(None, found))
    return lines
