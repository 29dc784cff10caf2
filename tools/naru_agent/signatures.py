"""Verifies the Ed25519 signature that a broker with command_signing_key adds to a command."""

import base64
import contextlib
from pathlib import Path

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from cryptography.hazmat.primitives.serialization import load_pem_public_key

FIELD_START, FIELD_END = b',"signature":"', b'"}'


def read_key(path: str) -> Ed25519PublicKey:
    with contextlib.suppress(ValueError):
        key = load_pem_public_key(Path(path).read_bytes())
        if isinstance(key, Ed25519PublicKey):
            return key
    raise ValueError(f"{path} is not an Ed25519 public key in PEM")


def is_signed_by(key: Ed25519PublicKey, message: bytes) -> bool:
    """The signature covers the bytes before its field, and nothing may follow that field."""
    signed, _, signature = message.removesuffix(FIELD_END).rpartition(FIELD_START)
    try:
        key.verify(base64.b64decode(signature, validate=True), signed)
    except (InvalidSignature, ValueError):
        return False
    return True
