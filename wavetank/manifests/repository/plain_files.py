"""Tells manifests from other files, and parses them so that one bad document spares the rest."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator

from attrs import evolve

from wavetank.core.support.errors import BadInput
from wavetank.invariants.statements import state
from wavetank.manifests.documents import Document, split_documents
from wavetank.manifests.kind_lookup import GROUPS_WITHOUT_DOT, is_misspelt_kind
from wavetank.manifests.located_yaml import Defect, Excerpt, LocatedError, ReaderWarning
from wavetank.manifests.repository.contents import RENDER_FIX, Release
from wavetank.manifests.repository.substitution import substitute_known
from wavetank.manifests.repository.workspace import Workspace
from wavetank.manifests.unread import Obstacle, Unread

MAX_SYNTAX_ERRORS = 20
"""The rest of a file is not parsed after this many."""

_TYPE_FIELD = re.compile(
    r"""(^|\r|[{,])\W*(kind|apiVersion)["']?\s*:""", re.MULTILINE | re.IGNORECASE
)
_TOP_TYPE_FIELD = re.compile(
    r"""^\ufeff?(kind|apiVersion)\s*:|\A\s*\{\s*"(kind|apiVersion)\b""", re.MULTILINE
)
_API_VERSION = re.compile(r"""apiVersion["':= \t]+([\w.-]+/)?v\d""")
_TEMPLATE = re.compile(r"\{\{|\{%|<%|%\{|^\s*\$\{", re.MULTILINE)
_SUBSTITUTED = re.compile(
    r"[:-] +(@+[\w.-]+@|%[\w(%])|\[\[ ?\.|\$\[\[|^[ -]*(\$\w+|__\w+__|<[^<>]+>|[@%]+\w+[@%]+) *$"
    r"|^ +(\.\.\.|\[\.\.\.])|[{\[,].*\$\{"
)
"""Matches a line that is no YAML until a script has filled it in, or that abridges an example."""
_GIT_FILTERS = {
    b"\0GITCRYPT": "git-crypt",
    b"U2FsdGVkX1": "transcrypt",
    b"# STRONGBOX ENCRYPTED": "strongbox",
    b"age-encryption.org/": "age",
    b"-----BEGIN AGE ENCRYPTED": "age",
    b"-----BEGIN PGP MESSAGE": "PGP",
}
"""How a file starts that one of these tools has encrypted as a whole."""
_LFS_POINTER = b"version https://git-lfs."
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
    content = b""
    try:
        content = space.tree.read(name)
        if locked := find_locked(name, content):
            return Release(name, unread=(locked,))
        text = substitute_known(space.text(name), space.renderer.options.variables)
    except BadInput as error:
        if content and b"kind" not in content.replace(b"\0", b""):
            return unrendered(name, "it is not text", content)
        return Release(name, unread=(Unread.of_error(name, error),))
    found = space.renderer.once(("file", name, text), lambda: _read_manifests(name, text))
    is_own = name.endswith(".wavetank.yaml")
    if not (found.documents or found.unread or is_own) and any(split_text(text)):
        space.passed_over.append(state(f"{name}: not a manifest", names=[name]))
    return found


def find_locked(name: str, content: bytes) -> Unread | None:
    """Return the record of a file whose content is encrypted, or is kept in Git LFS."""
    kinds: tuple[str, ...] = ()
    if tool := next((v for start, v in _GIT_FILTERS.items() if content.startswith(start)), ""):
        reason, fix, kinds = f"it is encrypted with {tool}", "decrypt it", ("Secret", "ConfigMap")
    elif content.startswith(_LFS_POINTER):
        reason, fix = "its content is in Git LFS", "run `git lfs pull`"
    else:
        return None
    found = unrendered(name, reason, content).unread[0]
    return evolve(found, fix=f"{fix}, or --exclude it", kinds=kinds)


def unrendered(name: str, reason: str, content: object) -> Release:
    """Return the record of a file that only another tool can turn into manifests."""
    found = Unread.of_error(name, BadInput(reason), content)
    return Release(name, unread=(evolve(found, obstacle=Obstacle.UNAVAILABLE, fix=RENDER_FIX),))


def _read_manifests(name: str, text: str) -> Release:
    if not _TYPE_FIELD.search(text):
        return Release(name)
    found = parse_text(name, text)
    distinct: dict[object, Document] = {}
    counts = Counter(each.key for each in found.documents if each.get("metadata.name"))
    for each in found.documents:  # kubectl applies an identical object twice without complaint
        distinct.setdefault(each.text if counts[each.key] > 1 else each, each)
    documents = tuple(each for each in distinct.values() if not _configures_tool(each))
    is_damaged = any(
        _TOP_TYPE_FIELD.search(text) or (each.defect is Defect.SYNTAX and _API_VERSION.search(text))
        for each in found.unread
    )
    if not (is_damaged or any(map(_is_object, documents))):
        return Release(name)
    if (found.unread and _is_template(text, found.unread[0].place.line)) or _YTT.search(text):
        return unrendered(name, "an unrendered template, not a manifest", text)
    if not documents and not _starts_as_manifest(text):
        fix = "correct it, or --exclude it if it is for another tool"
        unread = (evolve(each, obstacle=Obstacle.FAILED, fix=fix) for each in found.unread)
        return Release(name, unread=tuple(unread))
    return evolve(found, documents=documents)


def _is_template(text: str, line: int) -> bool:
    """Return whether a template's syntax explains an error at this line."""
    near = text.split("\n")[max(line - 3, 0) : line + 1]
    return bool(_TEMPLATE.search(text)) or any(map(_SUBSTITUTED.search, near))


def _starts_as_manifest(text: str) -> bool:
    """Return whether a text that does not parse is a manifest, and does not just embed one."""
    first = re.search(r"(?m)^[^\w#\n]*(\w+)", text)
    is_field = first and first[1] in ("apiVersion", "kind", "metadata", "spec", "items")
    return bool((is_field or _TOP_TYPE_FIELD.search(text)) and _API_VERSION.search(text))


def _is_object(document: Document) -> bool:
    fields = document.item.value.keys()
    texts = {str(k).lower() for k, v in document.item.value.items() if isinstance(v.value, str)}
    if {"apiversion", "kind"} <= texts and "metadata" in map(str.lower, map(str, fields)):
        return True
    is_typed = document.get("kind")[:1].isupper() or document.get("apiVersion")
    return bool(is_typed) and len(fields & {"apiVersion", "kind", "metadata", "spec"}) > 1


def _configures_tool(document: Document) -> bool:
    if document.get("metadata.annotations", {}).get("config.kubernetes.io/local-config") == "true":
        return True
    is_tool = document.kind == "Config" or bool(_TOOL_API.match(document.get("apiVersion")))
    if "metadata" not in document.item.value and document.kind.isalpha():  # it has no API group
        is_core = document.get("apiVersion").partition("/")[0] in filter(None, GROUPS_WITHOUT_DOT)
        is_tool = is_tool or not (is_core or is_misspelt_kind(document.kind))
    return is_tool and not document.is_built_in
