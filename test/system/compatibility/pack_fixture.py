"""Writes the fixtures of format version 4 for streams: zstd packs and state changes, the blocks of
a single node, and stored dates and sizes.

Run it as replicated_fixture.py is run.
"""

from feature_fixture import write_archives
from format_3_fixture import STEM
from narud_server import let_pass
from stored_reports import send_reports

PACK_STEM = STEM.with_name("format_4_packs")
NUMBERS = list(range(4200))  # Enough for a mark.


def write_packs(node, _ca):
    assert send_reports(node, NUMBERS, 0) == NUMBERS
    let_pass(2)  # A replica defers its packs.


if __name__ == "__main__":
    write_archives(PACK_STEM, 4, write_packs)
