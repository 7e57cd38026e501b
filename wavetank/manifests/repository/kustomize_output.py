"""Parses the objects that kustomize prints, and locates each in its source file."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping

from attrs import evolve

from wavetank.manifests.documents import Document
from wavetank.manifests.located_yaml import SourceLocation
from wavetank.manifests.repository.plain_files import (
    parse_text,
    read_file,
)
from wavetank.manifests.repository.renderer import NotRendered
from wavetank.manifests.repository.workspace import ReleaseDraft, parse_mapping

_ORIGIN_ANNOTATION = "config.kubernetes.io/origin"
_ORIGIN_PATH = re.compile(rf"(?m)^    {_ORIGIN_ANNOTATION}: \|\n      path: (.*)\n(?!      )")


class OutputParser:
    """Reads the output of the build of ``folder``, whose ``files`` are keyed by absolute path."""

    def __init__(self, draft: ReleaseDraft, folder: str, files: Mapping[str, bytes]) -> None:
        self.draft = draft
        self.space = draft.space
        self.folder = folder
        self.files = files
        self._sources: dict[str, tuple[Document, ...]] = {}

    def parse(self, text: str) -> list[Document]:
        """Parse an object once, however many overlays leave it unchanged."""
        origin = _ORIGIN_PATH.search(text)
        path = os.path.normpath(os.path.join(self.folder, origin[1])) if origin else ""
        if not origin or path not in self.files:
            return list(self._parse(text))
        key = "built", path, self.files[path], text.replace(origin[0], "").encode(errors="replace")
        return self.space.renderer.once(key, lambda: list(self._parse(text)))

    def _parse(self, text: str) -> Iterator[Document]:
        parsed = parse_text(self.draft.place.file, text)
        for error in parsed.unread:
            names = re.findall(r"(?m)^(?:kind|  name): (\S+)$", text)[:2]
            what = " ".join(names) or "an object"
            fix = "check that the values of its variables are valid YAML where they are inserted"
            raise NotRendered(f"{what} does not parse once built: {error.reason}", fix)
        for document in parsed.documents:
            annotations = document.get("metadata.annotations", {})
            origin = parse_mapping(
                str(annotations.pop(_ORIGIN_ANNOTATION, "")), self.draft.place.file
            )
            yield self._locate(document.with_metadata("annotations", annotations), origin)

    def _locate(self, document: Document, origin: Document) -> Document:
        reference = origin.get("path") or origin.get("configuredIn")
        path = os.path.normpath(os.path.join(self.folder, reference))
        if path not in self.files or origin.get("repo") or not self.space.tree.is_file(path):
            return document.moved_to(self.draft.place)
        name = self.space.shown(self.space.tree.resolve(path))
        if origin.get("path") and name not in self._sources:
            self._sources[name] = read_file(self.space, name).documents
        same_kind = (each for each in self._sources.get(name, ()) if each.kind == document.kind)
        source = max(
            same_kind,
            key=lambda d: (d.name in document.name, len(d.name), d.namespace == document.namespace),
            default=None,
        )
        if source is None:
            return document.moved_to(SourceLocation(name, 1, 1))
        return document.moved_to(
            evolve(source.place, template="", overlay=(source.item, None)), source.item
        )
