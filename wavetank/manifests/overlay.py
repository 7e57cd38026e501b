"""Lets the readers see changed manifests, so that a fix can be tried without editing a file."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

from attrs import define, field

from wavetank.core.context_variables import setting
from wavetank.manifests.collection import Manifests
from wavetank.manifests.documents import Document


@define
class Overlay:
    """What is read instead of the input.

    - ``texts``: the text of a file, by its real path.
    - ``objects``: the objects that take the place of one, by its file's real path and its title.
    - ``read``: the manifests that were read under this overlay, by the paths that were given.
    """

    texts: Mapping[str, str] = field(factory=dict)
    objects: Mapping[tuple[str, str], Sequence[Any]] = field(factory=dict)
    read: dict[tuple[str, ...], Manifests] = field(factory=dict)


_OVERLAY: ContextVar[Overlay | None] = ContextVar("manifest_overlay", default=None)


@contextmanager
def reading_through(overlay: Overlay) -> Iterator[Overlay]:
    """Apply an overlay to all manifests that the block reads."""
    with setting(_OVERLAY, overlay):
        yield overlay


def overlaid_text(file: str, text: str) -> str:
    """Return the text to read for a file that has this text."""
    overlay = _OVERLAY.get()
    return text if overlay is None else overlay.texts.get(os.path.realpath(file), text)


def overlaid_files() -> dict[str, bytes]:
    """Return the content of the files that are replaced or added, by their real paths."""
    overlay = _OVERLAY.get()
    return {file: text.encode() for file, text in overlay.texts.items()} if overlay else {}


def overlaid_documents(documents: Iterable[Document]) -> Iterator[Document]:
    """Yield the documents to read instead of these."""
    objects = overlay.objects if (overlay := _OVERLAY.get()) else {}
    for each in documents:
        if objects and (new := objects.get((os.path.realpath(each.place.file), each.title))):
            yield from (Document.of(data, each.place) for data in new)
        else:
            yield each


def record_read(paths: Sequence[str], manifests: Manifests) -> None:
    """Add manifests to the overlay's ``read``, if there is an overlay."""
    if (overlay := _OVERLAY.get()) is not None:
        overlay.read.setdefault(tuple(paths), manifests)
