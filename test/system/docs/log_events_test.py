"""log-events.md lists exactly the events that the source logs, with their levels."""
import re
from collections.abc import Iterator

from narud_server import ROOT

# The first two arguments of log(): the level and the event.
CALL = re.compile(r'(?<![\w.:>])(?:naru::)?log\((?!\))([^,;]+),((?:"[^"]*"|[^",;])+)')
STRING = re.compile(r'"([^"]+)"')
STATES = r"Core::State state\) \{[^;]* names = \{([^}]+)\}"
# Files that compute an event's name: its prefix, and the files and pattern that have the rest.
COMPUTED = {
    "connection_door.cpp": ("", "app/access/connection_door.cpp", r" event = ([^;]+);"),
    "letter_log.hpp": ("", "sink/**/*.cpp", r'letters_\(("\w+")'),
    "sink_link.cpp": ("sink_", "sink/sink_facts.cpp", STATES),
    "source_link.cpp": ("source_", "sink/source_facts.cpp", STATES),
}


def event_names(file_name: str, expression: str) -> list[str]:
    """Returns every name that the event argument of a call can have."""
    if re.fullmatch(r'\s*([^?]+\?\s*"[^"]+"\s*:\s*)?"[^"]+"\)?', expression):
        return STRING.findall(expression)
    assert file_name in COMPUTED, f"{file_name} computes the event {expression}; add it to COMPUTED"
    prefix, files, pattern = COMPUTED[file_name]
    return [prefix + name for file in (ROOT / "broker").glob(files)
            for found in re.findall(pattern, file.read_text()) for name in STRING.findall(found)]


def logged() -> Iterator[tuple[str, set[str]]]:
    """Yields each event of each call, with the levels that the call spells out."""
    for folder in ("broker", "cluster", "storage"):
        for file in (ROOT / folder).rglob("*.[ch]pp"):
            code = re.sub(r"^\s*(//|void log\().*", "", file.read_text(), flags=re.MULTILINE)
            for level, event in CALL.findall(code):
                for name in event_names(file.name, event):
                    yield name, set(re.findall(r"Severity::(\w+)", level))


def documented() -> dict[str, set[str]]:
    page = (ROOT / "deploy" / "guide" / "log-events.md").read_text()
    rows = re.findall(r"^\| (`.*?) \| (.*?) \|", page, re.MULTILINE)
    return {name: set(levels.split(", "))
            for names, levels in rows for name in re.findall(r"`([^`]+)`", names)}


def test_page_has_exactly_the_logged_events() -> None:
    events = {name for name, _ in logged()}
    assert events
    assert set(documented()) == events


def test_page_has_the_levels_of_the_source() -> None:
    page = documented()
    assert not [(name, levels) for name, levels in logged()
                if levels and name in page and not levels & page[name]]
