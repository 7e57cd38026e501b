"""Stores a scenario or a timeline in a test case's choices, for Hypothesis to replay.

A draw from a range with one value records that value. A replay makes the same draw from the whole
range, and Hypothesis returns what was recorded. The example database and ``@reproduce_failure``
therefore hold the run itself, and depend neither on the search nor on the seed corpus.
"""

from __future__ import annotations

import zlib
from collections.abc import Callable
from typing import Any

from hypothesis import strategies as st

DrawFunction = Callable[[st.SearchStrategy[Any]], Any]

_HEADER_TAG = b"scenario"
"""The start of the header, which Hypothesis will not generate by chance."""

VARIED_HEADER = b"varied run"
"""The header of a random run whose next draws are its assumptions. It is as long as a text's."""

SLICED_HEADER = b"sliced run"
"""The header of such a run on a slice, whose text comes before the assumptions."""

_KEY_BYTES = 8
_LENGTH_BYTES = 2
_CHUNK_BYTES = 64


def draw_case_key(draw: DrawFunction) -> bytes:
    """Make a test case's first draw."""
    key: bytes = draw(st.binary(min_size=_KEY_BYTES, max_size=_KEY_BYTES))
    return key


def write_text_draws(draw: DrawFunction, text: str) -> None:
    """Make the draws that :func:`read_text_draws` reads as ``text``."""
    data = zlib.compress(text.encode())
    header = _HEADER_TAG + len(data).to_bytes(_LENGTH_BYTES)
    chunks = (data[at : at + _CHUNK_BYTES] for at in range(0, len(data), _CHUNK_BYTES))
    write_draws(draw, header, *chunks)


def write_draws(draw: DrawFunction, *parts: bytes) -> None:
    """Make a draw with a fixed value for each part."""
    for value in map(int.from_bytes, parts):
        draw(st.integers(value, value))


def read_header(draw: DrawFunction) -> bytes:
    """Return the header of a test case that is being replayed, or arbitrary bytes."""
    return _read(draw, len(_HEADER_TAG) + _LENGTH_BYTES)


def _read(draw: DrawFunction, size: int) -> bytes:
    value: int = draw(st.integers(0, 256**size - 1))
    return value.to_bytes(size)


def is_text_header(header: bytes | None) -> bool:
    """Return whether a scenario or a timeline follows this header."""
    return header is not None and header.startswith(_HEADER_TAG)


def read_text_draws(draw: DrawFunction, header: bytes | None = None) -> str | None:
    """Return the text of a test case that is being replayed, or None if it has none.

    ``header`` is the result of :func:`read_header`, if that has been called.
    """
    header = read_header(draw) if header is None else header
    if not is_text_header(header):
        return None
    length = int.from_bytes(header.removeprefix(_HEADER_TAG))
    sizes = (min(_CHUNK_BYTES, length - at) for at in range(0, length, _CHUNK_BYTES))
    try:
        return zlib.decompress(b"".join(_read(draw, each) for each in sizes)).decode()
    except zlib.error:  # Hypothesis has mutated the choices
        return None
