"""Decides whether a change touches input that could not be read.

If it does, the check cannot pass.
"""

from __future__ import annotations

import os
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path

from attrs import evolve

from wavetank.checks.comparison.pairing import EnvironmentPair
from wavetank.checks.comparison.revision import BaseRevision
from wavetank.invariants.statements import facts_of
from wavetank.manifests.file_tree import IGNORED_DIRECTORIES, MANIFEST_SUFFIXES, FileTree
from wavetank.manifests.repository import Repository
from wavetank.manifests.repository.contents import KUSTOMIZATION_FILE_NAMES
from wavetank.manifests.unread import UnreadInput, UnreadReason

_LOCAL_CONFIG = b"config.kubernetes.io/local-config"


def is_unread_input_changed(
    unread: UnreadInput, before: Sequence[UnreadInput], revision: BaseRevision
) -> bool:
    """Return whether the base lacks this unread input, or has another version of it."""
    path = os.path.realpath(unread.place.file)
    is_edited = any(f"{name}/".startswith(f"{path}/") for name in revision.files)
    if not unread.digest:
        return is_edited
    if path.endswith(".jsonnet") and any(name.endswith(".libsonnet") for name in revision.files):
        return True
    if is_edited and not os.access(path, os.R_OK):
        return True
    return all(each.digest != unread.digest for each in before)


def classify_changed_unread(
    unread: UnreadInput, before: Sequence[UnreadInput], pair: EnvironmentPair
) -> UnreadInput:
    """Return the unread input as invalid if the change broke it.

    Input that was invalid for the same reason in the base (``before``) only counts as unavailable.
    """
    earlier = [each for each in before if each.title == unread.title]
    if unread.obstacle is UnreadReason.INVALID and any(e.reason == unread.reason for e in earlier):
        reason = f"it is invalid in the base too: {unread.reason}"
        return evolve(unread, obstacle=UnreadReason.UNAVAILABLE, reason=reason, fix="correct it")
    read_in_base = {*pair.before, *(each.name for each in pair.old.releases if each.documents)}
    # An ApplicationSet, or an application of applications, has only releases.
    read_in_base |= {each.owner.place.release for each in pair.old.releases if each.owner}
    was_read = (
        pair.is_upgrade
        and unread.title in read_in_base
        and all(e.obstacle is not UnreadReason.FAILED for e in earlier)
    )
    if unread.obstacle is UnreadReason.FAILED and was_read:
        where = f"{unread.place.file}:{unread.place.line}"
        message = f"{where}: the change breaks {unread.title}: {unread.reason}"
        if unread.fix and " --" not in unread.fix:  # no option repairs the release
            message += f"; {unread.fix}"
        return evolve(unread, obstacle=UnreadReason.INVALID, message=message, fix="")
    return unread


def removed_unread_releases(pair: EnvironmentPair, new: Repository) -> Iterator[UnreadInput]:
    """Yield the removed releases whose objects were never seen, if others may still need them."""
    names, digests = {each.name for each in pair.new.releases}, {e.digest for e in new.unread}
    broken = {each.name for each in pair.new.releases if each.unread and not each.documents}
    # The remaining objects that could refer to a removed release. Flux sources do not count.
    documents = [e for e in pair.after.values() if ".source.toolkit." not in e.kind]
    for release in (each for each in pair.old.releases if each.tool and each.name not in names):
        if release.owner and release.owner.place.release in broken:
            continue  # what deploys it is reported as unread
        name_parts = set(re.split(r"[ /]", release.name)[-1].split("-"))
        namespaces = {each.namespace for each in release.unread}
        if not any(
            e.namespace in namespaces or name_parts & {*re.split(r"\W", e.text)} for e in documents
        ):
            continue  # it goes with its namespace, and with all that names it
        for each in release.unread if pair.is_upgrade and names else ():
            if (
                each.obstacle in (UnreadReason.UNAVAILABLE, UnreadReason.EXCLUDED)
                and each.digest not in digests
            ):
                yield evolve(each, reason=f"the change removes it, and {each.reason}")


def removed_unread_sources(pair: EnvironmentPair, new: Repository) -> Iterator[UnreadInput]:
    """Yield the remote bases and encrypted files that an otherwise unchanged release loses."""
    new_releases = {each.name: each for each in pair.new.releases}
    digests = {e.digest for e in new.unread}
    added = new_releases.keys() - {each.name for each in pair.old.releases}
    parents = {owner.place.release for name in added if (owner := new_releases[name].owner)}
    for release in (
        each for each in pair.old.releases if pair.is_upgrade and each.name in new_releases
    ):
        new_release = new_releases[release.name]
        is_changed = any(
            e.title in pair.changed for e in (*release.documents, *new_release.documents)
        )
        if is_changed or release.name in parents:
            continue  # the part may have become readable, or go with its application
        for each in release.unread:
            if (
                (each.title == release.name or each.kinds)
                and each.obstacle in (UnreadReason.UNAVAILABLE, UnreadReason.EXCLUDED)
                and each.digest not in digests
                and all(other.title != each.title for other in new_release.unread)
            ):
                yield evolve(each, reason=f"the change removes an unread part: {each.reason}")


def unread_only_in_base(pairs: Sequence[EnvironmentPair]) -> Iterator[UnreadInput]:
    """Yield the base's unread input that the change removes, or makes readable."""
    new = Repository(tuple(each.new for each in pairs)).unread
    known = {key for each in new for key in (each.title, each.digest) if key}
    old = Repository(tuple(each.old for each in pairs if each.is_upgrade)).unread
    return (each for each in old if known.isdisjoint((each.title, each.digest)))


def damaged_files(
    pairs: Sequence[EnvironmentPair], new: Repository, revision: BaseRevision
) -> Iterator[UnreadInput]:
    """Yield the changed files that are ignored, although they were manifests or look like one."""
    emptied = {os.path.realpath(p.before[name].place.file) for p in pairs for name in p.removed}
    for name in (name for each in new.passed_over for name in facts_of(each).names):
        if (path := os.path.realpath(name)) not in revision.files:
            continue
        text = re.sub("#.*", "", Path(path).read_text("utf-8-sig", "replace"))
        keys = set(re.findall(r"(?m)^(\w+):", text))
        if {"apiVersion", "kind"} <= keys or not re.search(r"\w", text):
            continue  # it configures a tool, or is commented out
        if path in emptied:
            fix = "restore its apiVersion and kind, or delete the file"
            yield UnreadInput.of_path("file", name, "it is no longer a manifest", fix)
        elif "metadata" in keys and keys & {"spec", "data"}:
            reason = "it lacks apiVersion and kind"
            yield UnreadInput.of_path("file", name, reason, obstacle=UnreadReason.EXCLUDED)


def hidden_manifests(
    paths: Sequence[str], new: Repository, revision: BaseRevision
) -> Iterator[UnreadInput]:
    """Yield the changed manifests that discovery passes over, although kubectl applies them."""
    read = set(map(os.path.realpath, {d.place.file for r in new.releases for d in r.documents}))
    tops = list(map(os.path.realpath, paths))
    for name, old in revision.files.items():
        path = Path(name)
        below = [path.relative_to(top).parts for top in tops if path.is_relative_to(top)]
        if not (below and name.endswith(MANIFEST_SUFFIXES)) or os.path.realpath(name) != name:
            continue
        content = FileTree().read_or_empty(name) if path.is_file() else b""
        is_hidden = all(set(parts) & set(IGNORED_DIRECTORIES) for parts in below)
        is_built = any(  # kustomize and Helm have their own rules
            (folder / marker).exists()
            for folder in path.parents
            if folder.is_relative_to(revision.root)
            for marker in (*KUSTOMIZATION_FILE_NAMES, "Chart.yaml")
        )
        marks_before = old.count(_LOCAL_CONFIG) if isinstance(old, bytes) else 0
        if is_hidden and name not in read and b"apiVersion" in content and b"metadata" in content:
            reason = "it is in a directory that is never searched"
        elif content.count(_LOCAL_CONFIG) > marks_before and not is_built:
            reason = f"an object in it has the annotation {_LOCAL_CONFIG.decode()}"
        else:
            continue
        yield UnreadInput.of_path(
            "file", os.path.relpath(name), reason, obstacle=UnreadReason.EXCLUDED
        )


def repinned_releases(pair: EnvironmentPair) -> Iterator[UnreadInput]:
    """Yield the releases that the change points at another revision of this repository.

    Several releases can have one name, each with its own revision.
    """
    old, new = (
        Counter(key for e in side.releases for key in {(e.name, pin.digest) for pin in e.pinned})
        for side in (pair.old, pair.new)
    )
    new_pins, names = new - old, {each.name for each in pair.old.releases}
    for release in (each for each in pair.new.releases if pair.is_upgrade and each.name in names):
        yield from (pin for pin in release.pinned if (release.name, pin.digest) in new_pins)


def inputs_without_git_history(
    paths: Sequence[str], new: Repository, revision: BaseRevision
) -> Iterator[UnreadInput]:
    """Yield the input of which Git has no old version: ignored files, and moved submodules."""
    documents = (each for release in new.releases for each in release.documents)
    files = {
        each.place.file for each in documents if not (each.place.release and each.place.template)
    }
    for path in revision.ignored(paths) or revision.ignored(sorted(files)):
        fix = "check its source and --exclude it, or compare two renderings with --from"
        reason = "Git ignores it, so its old version is unknown"
        yield UnreadInput.of_path("path", path, reason, fix)
    inputs = [f"{os.path.realpath(each)}/" for each in (*paths, *files)]
    for path in revision.unknown:
        if any(f"{path}/".startswith(each) or each.startswith(f"{path}/") for each in inputs):
            reason, fix = "its old commit is not available", "fetch its history"
            yield UnreadInput.of_path("submodule", os.path.relpath(path), reason, fix)
