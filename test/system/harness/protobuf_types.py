"""Message classes of Google's Python package, from .proto files."""

import subprocess
import sys

from narud_server import ROOT

# The copy that chirpstack.py uses, since a process can import only one.
sys.path.insert(0, str(ROOT / "build" / "lorawan"))

from google.protobuf import descriptor_pb2, message_factory


def descriptor_set(file):
    """Compiles the file with its imports, and returns the path of the result."""
    target = file.with_suffix(".desc")
    subprocess.run(
        ["protoc", "-I", file.parent, "--include_imports", "-o", target, file], check=True
    )
    return target


def message_types(file):
    """Returns the classes by their full names."""
    files = descriptor_pb2.FileDescriptorSet.FromString(descriptor_set(file).read_bytes()).file
    return message_factory.GetMessages(files)
