"""Tells manifests from other files, and parses them so that one bad document spares the rest."""

from __future__ import annotations

import re
from collections.abc import Iterator

from attrs import evolve

from wavetank.manifests.documents import Document, split_documents
from wavetank.manifests.located_yaml import Defect, Excerpt, LocatedError, ReaderWarning
from wavetank.manifests.repository.contents import RENDER_FIX, Release
from wavetank.manifests.repository.substitution import substitute_known
from wavetank.manifests.repository.workspace import Workspace
from wavetank.manifests.unread import Obstacle, Unread
from wavetank.support.errors import BadInput

MAX_SYNTAX_ERRORS = 20
"""The rest of a file is not parsed after this many."""

_TYPE_FIELD = re.compile(
    r"""(^|\r|[{,])\W*(kind|apiVersion)["']?\s*:""", re.MULTILINE | re.IGNORECASE
)
_TOP_TYPE_FIELD = re.compile(
    r"""^\ufeff?(kind|apiVersion)\s*:|\A\s*\{\s*"(kind|apiVersion)\b""", re.MULTILINE
)
_TEMPLATE = re.compile(r"\{\{|\{%|<%|%\{|^\s*\$\{", re.MULTILINE)
_YTT = re.compile(r"#@ ?(load\(|data\.values|overlay/)")
_TOOL_API = re.compile(
    r"builtin$|(skaffold|kpt\.dev|kind\.(x-|sigs\.)k8s\.io|kubeadm\.k8s\.io|audit\.k8s\.io|k3d\.io"
    r"|[\w.]*config\.k8s\.io|eksctl\.io|backstage\.io|kuttl\.dev|(chainsaw|cli)\.kyverno\.io"
    r"|viaduct\.ai|ctlptl\.dev|(?!kappctrl)\w+\.k14s\.io)/|v1alpha1$"
)
"""The ``apiVersion`` of files that configure a tool, and are never sent to a cluster."""


def split_text(text: str) -> Iterator[Excerpt]:
    """Yield the text of each YAML document."""
    line, number = 1, 1
    for part in re.split(r"(?m)^(?=---(?!\S))", text):
        if re.search(r"(?m)^[ \t]*[^\s#]", part):
            yield Excerpt(part, number, line)
            number += 1
        line += part.count("\n")


def parse_text(name: str, text: str) -> Release:
    """Return the documents of a text. Those that do not parse are in ``unread``."""
    warnings: list[ReaderWarning] = []
    documents: list[Document] = []
    errors: list[Unread] = []
    try:
        documents = list(split_documents(name, text, warnings.append))
    except BadInput as first:
        warnings.clear()
        for part in split_text(text) if isinstance(first, LocatedError) else ():
            try:
                documents += split_documents(name, part, warnings.append)
            except BadInput as error:
                errors.append(Unread.of_error(name, error, str(part)))
            if len(errors) == MAX_SYNTAX_ERRORS:
                break
        errors = errors or [Unread.of_error(name, first, text)]
    return Release(name, tuple(documents), tuple(errors), tuple(warnings))


def read_file(space: Workspace, name: str) -> Release:
    """Return the manifests in a file that was found in a directory, which may be none."""
    try:
        text = substitute_known(space.text(name), space.renderer.options.variables)
    except BadInput as error:
        return Release(name, unread=(Unread.of_error(name, error),))
    found = space.renderer.once(("file", name, text), lambda: _read_manifests(name, text))
    is_own = name.endswith(".wavetank.yaml")
    if not (found.documents or found.unread or is_own) and any(split_text(text)):
        space.passed_over.append(f"{name}: not a manifest")
    return found


def unrendered(name: str, reason: str, content: object) -> Release:
    """Return the record of a file that only another tool can turn into manifests."""
    found = Unread.of_error(name, BadInput(reason), content)
    return Release(name, unread=(evolve(found, obstacle=Obstacle.UNAVAILABLE, fix=RENDER_FIX),))


def _read_manifests(name: str, text: str) -> Release:
    if not _TYPE_FIELD.search(text):
        return Release(name)
    found = parse_text(name, text)
    documents = tuple(each for each in found.documents if not _configures_tool(each))
    is_damaged = any(
        _TOP_TYPE_FIELD.search(text) or (each.defect is Defect.SYNTAX and "apiVersion" in text)
        for each in found.unread
    )
    if not (is_damaged or any(map(_is_object, documents))):
        return Release(name)
    if (found.unread and _TEMPLATE.search(text)) or _YTT.search(text):
        return unrendered(name, "an unrendered template, not a manifest", text)
    return evolve(found, documents=documents)


def _is_object(document: Document) -> bool:
    fields = document.item.value.keys()
    if {"apiversion", "kind", "metadata"} <= {str(each).lower() for each in fields}:
        return True
    is_typed = document.get("kind")[:1].isupper() or document.get("apiVersion")
    return bool(is_typed) and len(fields & {"apiVersion", "kind", "metadata", "spec"}) > 1


def _configures_tool(document: Document) -> bool:
    if document.get("metadata.annotations", {}).get("config.kubernetes.io/local-config") == "true":
        return True
    is_tool = document.kind == "Config" or _TOOL_API.match(document.get("apiVersion"))
    return bool(is_tool) and not document.is_built_in
