"""Writes the fixtures of format version 5: stores with the recorded behaviour 0.4.

Run it as replicated_fixture.py is run.
"""

from feature_fixture import write_archives
from format_3_fixture import STEM

FORMAT_5_STEM = STEM.with_name("format_5")

if __name__ == "__main__":
    write_archives(FORMAT_5_STEM, 5, lambda _node, _ca: None, "behaviour 0.4\n")
