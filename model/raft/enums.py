"""The base class of Raft's enumerations."""

from __future__ import annotations

from enum import Enum


class FastEnum(Enum):
    """An enumeration that hashes by identity, because ``Enum`` hashes its name in Python code."""

    __hash__ = object.__hash__
