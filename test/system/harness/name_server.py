#!/usr/bin/env python3
"""name_server.py ADDRESS FILE: a name server that answers what a file says, read for each question.

A line of the file: NAME ADDRESS, or _SERVICE PORT NAME. What is not in it does not exist.
"""
import socket
import struct
import sys

A, SRV = 1, 33


def encoded(name):
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"


def asked_by(query):
    labels, at = [], 12
    while query[at]:
        labels.append(query[at + 1:at + 1 + query[at]].decode())
        at += 1 + query[at]
    return ".".join(labels).lower(), struct.unpack_from(">H", query, at + 1)[0], query[12:at + 5]


def records(file, name, kind):
    with open(file, encoding="utf-8") as lines:
        for words in map(str.split, lines):
            if words and words[0] == name:
                if kind == SRV and len(words) == 3:
                    yield struct.pack(">HHH", 0, 0, int(words[1])) + encoded(words[2])
                elif kind == A and len(words) == 2:
                    yield socket.inet_aton(words[1])


def answer(query, file):
    name, kind, question = asked_by(query)
    data = list(records(file, name, kind))
    head = query[:2] + struct.pack(">HHHHH", 0x8180, 1, len(data), 0, 0)
    return head + question + b"".join(
        b"\xc0\x0c" + struct.pack(">HHIH", kind, 1, 0, len(each)) + each for each in data)


def main(address, file):
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.bind((address, 53))
        print("ready", flush=True)
        while True:
            query, sender = udp.recvfrom(4096)
            udp.sendto(answer(query, file), sender)


if __name__ == "__main__":
    main(*sys.argv[1:])
