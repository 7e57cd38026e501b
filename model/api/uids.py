"""The UUIDs and name suffixes of a realistic cluster (``KubeConfig.realistic``).

Any other cluster has short UIDs. Components know no configuration. They recognize a realistic
cluster by its UIDs, and only there do they write the fields that nothing but a client reads.
"""

from __future__ import annotations

from hashlib import sha256

_UUID_LENGTH = 36

_NAME_CHARACTERS = "bcdfghjklmnpqrstvwxz2456789"
"""The alphabet of ``String`` in apimachinery/pkg/util/rand."""

_NAME_STRIDE = 8_868_151
"""The step between suffixes. It is coprime to their number, so none recurs before all are used."""


def numbered_uuid(number: int) -> str:
    """Return the version 4 UUID of the object with this serial number.

    Like short UIDs, these ascend and end in their number, from which a pod's address derives. The
    first four digits differ too, since clients shorten UIDs.
    """
    digits = hex_digest(str(number))
    return _as_uuid(f"{number % 0x10000:04x}{digits[:16]}{number:012}")


def event_uuid(name: str) -> str:
    """Return the UID of a component's Event, which a test can read before the Event is stored."""
    return _as_uuid(hex_digest(name))


def name_suffix(prefix: str, count: int) -> str:
    """Return the five characters of the ``count``-th name with this ``generateName``."""
    number = int(hex_digest(prefix), 16) + count * _NAME_STRIDE
    base = len(_NAME_CHARACTERS)
    return "".join(_NAME_CHARACTERS[number // base**place % base] for place in range(5))


def is_uuid(uid: str) -> bool:
    """Return whether a UID is that of a realistic cluster."""
    return len(uid) == _UUID_LENGTH and uid[13:15] == "-4"


def hex_digest(text: str) -> str:
    """Return 64 hexadecimal digits that look random, and depend only on the text."""
    return sha256(text.encode()).hexdigest()


def _as_uuid(digits: str) -> str:
    variant = "89ab"[int(digits[16], 16) % 4]
    return f"{digits[:8]}-{digits[8:12]}-4{digits[13:16]}-{variant}{digits[17:20]}-{digits[20:32]}"
