#!/usr/bin/env python3
"""What fuzzing begins with: a file for each target, with a line of base64 for each input.

    test/fuzz/corpus.py unpack FILE DIRECTORY    one file for each line, as libFuzzer wants them
    test/fuzz/corpus.py pack DIRECTORY FILE      short inputs first, up to 96 KB of lines

A target's inputs come from fuzzing it: `test/fuzz/run.py --keep TARGET`.
"""
import base64
import pathlib
import sys

MOST = 96_000


def unpack(file, directory):
    for number, line in enumerate(pathlib.Path(file).read_text(encoding="ascii").split()):
        (pathlib.Path(directory) / f"seed{number}").write_bytes(base64.b64decode(line))


def pack(directory, file):
    inputs = sorted({each.read_bytes() for each in pathlib.Path(directory).iterdir()},
                    key=lambda each: (len(each), each))
    lines, size = [], 0
    for each in inputs:
        line = base64.b64encode(each).decode()
        size += len(line) + 1
        if line and size <= MOST:
            lines.append(line + "\n")
    pathlib.Path(file).write_text("".join(lines), encoding="ascii")


if __name__ == "__main__":
    if len(sys.argv) != 4 or sys.argv[1] not in ("pack", "unpack"):
        sys.exit(__doc__)
    {"pack": pack, "unpack": unpack}[sys.argv[1]](sys.argv[2], sys.argv[3])
