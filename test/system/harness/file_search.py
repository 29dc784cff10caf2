"""Searches a node's files for bytes, also inside compressed data.

Tables, blobs, stream packs and Raft blocks store a varint size and then an LZ4 block. The search
tries that at every position, so it also finds values that no index refers to any more. It skips
blocks of less than 128 bytes. It finds zstd frames by their magic number.
"""
import contextlib
import ctypes
import re

LZ4 = ctypes.CDLL("liblz4.so.1")
# A size of two or three bytes, and a first token with literals.
BLOCK_START = re.compile(rb"(?=([\x80-\xff]{1,2}[\x01-\x7f])[\x10-\xff])")
ZSTD = ctypes.CDLL("libzstd.so.1")
FRAME_START = re.compile(rb"\x28\xb5\x2f\xfd")
PLAIN = ctypes.create_string_buffer(1 << 21)


def holds(data, needle, depth=2):
    """A depth of 2 reaches a pack inside a table's block."""
    if needle in data:
        return True
    address = ctypes.cast(data, ctypes.c_void_p).value
    for match in BLOCK_START.finditer(data) if depth else ():
        size = sum((byte & 0x7f) << 7 * n for n, byte in enumerate(match[1]))
        start = match.end(1)
        made = LZ4.LZ4_decompress_safe_partial(ctypes.c_void_p(address + start), PLAIN,
                                               len(data) - start, size, size)
        if made == size and holds(ctypes.string_at(PLAIN, size), needle, depth - 1):
            return True
    for match in FRAME_START.finditer(data) if depth else ():
        frame = ctypes.c_void_p(address + match.start())
        size = ZSTD.ZSTD_findFrameCompressedSize(frame, ctypes.c_size_t(len(data) - match.start()))
        made = ZSTD.ZSTD_decompress(PLAIN, ctypes.c_size_t(len(PLAIN)), frame,
                                    ctypes.c_size_t(max(size, 0)))
        if made > 0 and needle in ctypes.string_at(PLAIN, made):
            return True
    return False


def files_with(node, text, depth=2):
    """Returns the files of the data directory that hold the text. Depth 0 does not decompress."""
    found = []
    for path in node.data.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            if path.is_file() and holds(path.read_bytes().rstrip(b"\0") + bytes(64),
                                        text.encode(), depth):
                found.append(path)
    return found
