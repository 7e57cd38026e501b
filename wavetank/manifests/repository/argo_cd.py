"""Renders the sources of an Argo CD Application as its repository server does."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from fnmatch import fnmatchcase
from typing import Any

from wavetank.manifests.documents import Document
from wavetank.manifests.file_tree import SUFFIXES
from wavetank.manifests.repository.contents import RENDER_FIX
from wavetank.manifests.repository.helm import as_file, pull_chart, render_chart
from wavetank.manifests.repository.kustomize import Build, kustomization_in
from wavetank.manifests.repository.plain_files import read_file
from wavetank.manifests.repository.renderer import NotRendered
from wavetank.manifests.repository.sources import KnownObjects, checkout_of, directory_in
from wavetank.manifests.repository.workspace import Draft, expand_braces, merge_values
from wavetank.manifests.unread import Obstacle

IN_CLUSTER = {"name": "in-cluster", "server": "https://kubernetes.default.svc"}


def render_application(draft: Draft, owner: Document, _known: KnownObjects) -> None:
    """Render each source. If several define an object, the last one counts."""
    draft.tool, draft.namespace = "argocd", owner.get("spec.destination.namespace")
    cluster = owner.get("spec.destination.name") or owner.get("spec.destination.server")
    if cluster and cluster != IN_CLUSTER["name"] and not cluster.startswith(IN_CLUSTER["server"]):
        draft.cluster = cluster
    single = "spec.sourceHydrator.drySource" if owner.get("spec.sourceHydrator", {}) else ""
    for source in owner.each("spec.sources") or [owner.part(single or "spec.source")]:
        if source.get("path") or source.get("chart") or not source.get("ref"):
            with draft.attempt():
                draft.add(_render_source(draft, owner, source))
    last = {each.key: each for each in draft.documents if each.get("metadata.name")}
    draft.documents = [each for each in draft.documents if last.get(each.key, each) is each]


def _checkout(draft: Draft, source: Document, path: str) -> str:
    if not source.get("repoURL"):
        raise NotRendered("its source has no repoURL")
    return checkout_of(draft, source.get("repoURL"), source.get("targetRevision"), path)


def _render_source(draft: Draft, owner: Document, source: Document) -> list[Document]:
    space, url, chart = draft.space, source.get("repoURL"), source.get("chart")
    if url.startswith("oci://") and not chart:
        url, _, chart = url.rpartition("/")
    if chart:
        _value_files(draft, owner, source, "", "")  # a change to them changes what is skipped
        root = folder = pull_chart(draft, url, chart, source.get("targetRevision"))
    else:
        root = _checkout(draft, source, source.get("path"))
        folder = directory_in(draft, root, source.get("path"))
    for name in (".argocd-source.yaml", f".argocd-source-{owner.name}.yaml"):
        if space.tree.is_file(path := f"{folder}/{name}"):
            merged = merge_values(source.item.plain(), space.settings(path).item.plain())
            source = Document.of(merged, source.place)
    if source.item.plain().get("plugin") is not None:
        for path in space.files_below(folder):
            draft.take(path)
        draft.require_included(folder)
        raise NotRendered("it needs an Argo CD plugin", RENDER_FIX, Obstacle.UNAVAILABLE)
    if not source.get("directory", {}):
        is_chart = space.tree.is_file(f"{folder}/Chart.yaml")
        if kustomization_in(space, folder) and not (is_chart and source.get("helm", {})):
            return Build(draft, folder, _kustomize_edits(source.part("kustomize"))).run()
        if is_chart:
            return _render_helm(draft, owner, source, root, folder)
    return list(_read_directory(draft, folder, source.part("directory")))


def _value_files(
    draft: Draft, owner: Document, source: Document, root: str, folder: str
) -> list[bytes]:
    """Return the content of ``valueFiles``. Without a ``folder``, only those of other sources."""
    refs = {f"${each.get('ref')}": each for each in owner.each("spec.sources")}
    found = []
    for name in map(str, source.get("helm.valueFiles", [])):
        first, _, rest = name.partition("/")
        if first in refs:
            path = draft.space.within(_checkout(draft, refs[first], os.path.dirname(rest)), rest)
        elif not folder:
            continue
        elif "://" in name:
            reason = f"its values {name} need a download or a plugin"
            raise NotRendered(reason, RENDER_FIX, Obstacle.UNAVAILABLE)
        else:
            path = draft.space.within(folder if first else root, name.lstrip("/"))
        if draft.space.tree.is_file(path) or not source.get("helm.ignoreMissingValueFiles", False):
            found.append(draft.take(path))
    return found


def _render_helm(
    draft: Draft, owner: Document, source: Document, root: str, folder: str
) -> list[Document]:
    helm = source.part("helm")
    draft.take(f"{folder}/Chart.yaml")
    values = _value_files(draft, owner, source, root, folder)
    inline = helm.get("valuesObject", {})
    values.append(as_file(inline) if inline else helm.get("values").encode())
    flags = [f"--api-versions={each}" for each in helm.get("apiVersions", [])]
    built_in = {"NAME": owner.name, "NAMESPACE": draft.namespace}
    for each in helm.each("parameters"):
        value = as_text(each.item.plain().get("value"))
        value = re.sub(r"\$\{?ARGOCD_APP_(\w+)}?", lambda m: built_in.get(m[1], "unknown"), value)
        value = value if re.fullmatch(r"\{.*}", value) else re.sub(r"(?<!\\),", r"\\,", value)
        flag = "--set-string" if each.get("forceString", False) else "--set"
        flags.append(f"{flag}={each.get('name')}={value}")
    for each in helm.each("fileParameters"):
        text = draft.take(draft.space.within(folder, each.get("path"))).decode(errors="replace")
        flags.append(f"--set-literal={each.get('name')}={text}")
    if helm.get("skipCrds", False):
        flags.append("--include-crds=false")
    if helm.get("skipSchemaValidation", False):
        flags.append("--skip-schema-validation")
    return render_chart(draft, folder, helm.get("releaseName") or owner.name, values, flags)


def as_text(value: Any) -> str:
    """Return a parameter's value as Go prints it."""
    return "" if value is None else value if isinstance(value, str) else as_file(value).decode()


def _kustomize_edits(options: Document) -> dict[str, Any]:
    edits = {name: options.get(name) for name in ("namePrefix", "nameSuffix", "namespace")}
    edits |= {name: options.get(name, []) for name in ("patches", "components")}
    edits["commonAnnotations"] = options.get("commonAnnotations", {})
    edits["images"] = [_image(str(each)) for each in options.get("images", [])]
    edits["replicas"] = [
        {"name": each.get("name"), "count": int(count) if count.isdecimal() else count}
        for each in options.each("replicas")
        for count in (as_text(each.item.plain().get("count")),)
    ]
    if labels := options.get("commonLabels", {}):
        selectors = not options.get("labelWithoutSelector", False)
        templates = options.get("labelIncludeTemplates", False)
        edits["labels"] = [
            {"pairs": labels, "includeSelectors": selectors, "includeTemplates": templates}
        ]
    return edits


def _image(override: str) -> dict[str, str]:
    """Convert ``[old=]name[:tag][@digest]`` to an entry of a kustomization's ``images``."""
    old, _, new = override.rpartition("=")
    new, _, digest = new.partition("@")
    name, tag = new.rsplit(":", 1) if ":" in new.rpartition("/")[2] else (new, "")
    return {"name": old or name, "newName": name, "newTag": tag, "digest": digest}


def _read_directory(draft: Draft, folder: str, options: Document) -> Iterator[Document]:
    space, recurse = draft.space, options.get("recurse", False)

    def matches(path: str, pattern: str) -> bool:
        return any(fnmatchcase(os.path.relpath(path, folder), p) for p in expand_braces(pattern))

    found: list[Document] = []
    for path, problem in space.tree.walk(folder, lambda each: recurse or each == folder):
        if problem:
            raise NotRendered(f"{space.shown(path)}: cannot be read: {problem}")
        if not path.endswith((*SUFFIXES, ".jsonnet")) or matches(path, options.get("exclude")):
            continue
        if not matches(path, options.get("include") or "*") or space.excludes(path):
            continue
        if b"+argocd:skip-file-rendering" in draft.take(path):
            continue
        if path.endswith(".jsonnet"):
            draft.skip(NotRendered("Jsonnet is not rendered", RENDER_FIX, Obstacle.UNAVAILABLE))
            continue
        file = read_file(space, space.shown(path))
        draft.unread += file.unread
        draft.warnings += file.warnings
        found += file.documents
    draft.require_included(folder)
    yield from found
