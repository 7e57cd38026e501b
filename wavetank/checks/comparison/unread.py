"""Decides whether a change touches input that could not be read.

If it does, the check cannot pass. Unread input that the change leaves alone does not matter, so a
repository with a remote chart can still gate its other changes. Each function here finds one way in
which a change can reach such input.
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
from wavetank.core.files.input_files import searchable_text
from wavetank.invariants.statements import facts_of
from wavetank.manifests.documents import Document
from wavetank.manifests.file_tree import IGNORED_DIRECTORIES, MANIFEST_SUFFIXES, FileTree
from wavetank.manifests.repository import Environment, Release, Repository
from wavetank.manifests.repository.contents import KUSTOMIZATION_FILE_NAMES
from wavetank.manifests.repository.workspace import is_within
from wavetank.manifests.unread import UnreadInput, UnreadReason

_LOCAL_CONFIG = b"config.kubernetes.io/local-config"


def is_unread_input_changed(
    unread: UnreadInput, before: Sequence[UnreadInput], revision: BaseRevision
) -> bool:
    """Return whether the base lacks this unread input, or has another version of it."""
    path = os.path.realpath(unread.place.file)
    is_edited = any(is_within(name, path) for name in revision.files)
    if not unread.digest:
        return is_edited
    if path.endswith(".jsonnet") and any(name.endswith(".libsonnet") for name in revision.files):
        return True  # it may import the edited library
    if is_edited and not os.access(path, os.R_OK):
        return True  # its digest cannot cover its content
    return all(each.digest != unread.digest for each in before)


def classify_changed_unread(
    unread: UnreadInput, before: Sequence[UnreadInput], pair: EnvironmentPair
) -> UnreadInput:
    """Return the unread input as invalid if the change broke it.

    A chart that rendered in the base and no longer does is an error of the change. Input that was
    invalid for the same reason in the base (``before``) only counts as unavailable.
    """
    if (path := unread.absent_file) and all(each.absent_file != path for each in before):
        reason = f"it is deployed from Git, which ignores {path}"
        fix = "commit the file in encrypted form, or create the Secret outside the kustomization"
        unread = UnreadInput(
            unread.place.release, reason, unread.place, fix, obstacle=UnreadReason.FAILED, part=path
        )
    earlier = [each for each in before if each.title == unread.title]
    has_same_reason = any(each.reason == unread.reason for each in earlier)
    if unread.obstacle is UnreadReason.INVALID and has_same_reason:
        reason = f"it is invalid in the base too: {unread.reason}"
        return evolve(unread, obstacle=UnreadReason.UNAVAILABLE, reason=reason, fix="correct it")
    if unread.obstacle is not UnreadReason.FAILED or not pair.is_upgrade:
        return unread
    if any(each.obstacle is UnreadReason.FAILED for each in earlier):
        return unread
    if unread.title not in _titles_read_in_base(pair):
        return unread
    where = f"{unread.place.file}:{unread.place.line}"
    message = f"{where}: the change breaks {unread.title}: {unread.reason}"
    if unread.fix and " --" not in unread.fix:  # no option repairs the release
        message += f"; {unread.fix}"
    return evolve(unread, obstacle=UnreadReason.INVALID, message=message).with_fix("")


def _titles_read_in_base(pair: EnvironmentPair) -> set[str]:
    """Return the titles of the objects and releases that were read in the base."""
    titles = {*pair.before, *(each.name for each in pair.old.releases if each.documents)}
    # An ApplicationSet, or an application of applications, has only releases.
    return titles | {each.owner.place.release for each in pair.old.releases if each.owner}


def removed_unread_releases(pair: EnvironmentPair, new: Repository) -> Iterator[UnreadInput]:
    """Yield the removed releases whose objects were never seen, if others may still need them.

    An example is the removal of a database's remote chart while an application still names it.
    """
    remaining = {each.name for each in pair.new.releases}
    if not pair.is_upgrade or not remaining:
        return
    digests = {each.digest for each in new.unread}
    broken = {each.name for each in pair.new.releases if each.unread and not each.documents}
    for release in pair.old.releases:
        if not release.tool or release.name in remaining:
            continue
        if release.owner and release.owner.place.release in broken:
            continue  # what deploys it is reported as unread
        if any(_may_refer_to(document, release) for document in pair.after.values()):
            for each in _lost_parts(release, digests):
                yield evolve(each, reason=f"the change removes it, and {each.reason}")


def _may_refer_to(document: Document, release: Release) -> bool:
    """Return whether an object shares a namespace with an unread release, or a word of its name.

    A Deployment with ``DB_HOST: redis.data`` may refer to ``HelmRelease data/cache-redis``, because
    both have the word ``redis``.
    """
    if ".source.toolkit." in document.kind:
        return False  # a Flux source only supplies releases
    if any(document.namespace == each.namespace for each in release.unread):
        return True
    name = re.split(r"[ /]", release.name)[-1]
    return not set(name.split("-")).isdisjoint(re.split(r"\W", document.text))


def _lost_parts(release: Release, digests: set[str]) -> list[UnreadInput]:
    """Return the parts of an old release that were never seen, and are nowhere after the change.

    ``digests`` are those of the unread input after the change. A part that has moved keeps its own.
    """
    return [
        each
        for each in release.unread
        if each.obstacle in (UnreadReason.UNAVAILABLE, UnreadReason.EXCLUDED)
        if each.digest not in digests
    ]


def removed_unread_sources(pair: EnvironmentPair, new: Repository) -> Iterator[UnreadInput]:
    """Yield the remote bases and encrypted files that an otherwise unchanged release loses.

    An example is a URL that is deleted from the ``resources`` of a kustomization.
    """
    if not pair.is_upgrade:
        return
    new_releases = {each.name: each for each in pair.new.releases}
    digests = {each.digest for each in new.unread}
    added = new_releases.keys() - {each.name for each in pair.old.releases}
    parents = {owner.place.release for name in added if (owner := new_releases[name].owner)}
    for release in pair.old.releases:
        if release.name not in new_releases:
            continue
        new_release = new_releases[release.name]
        documents = (*release.documents, *new_release.documents)
        if release.name in parents or any(each.title in pair.changed for each in documents):
            continue  # the part may have become readable, or go with its application
        still_unread = {each.title for each in new_release.unread}
        for each in _lost_parts(release, digests):
            is_source = each.title == release.name or each.kinds
            if is_source and each.title not in still_unread:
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
    """Yield the changed files that are ignored, although they were manifests or look like one.

    An example is a Deployment whose lines ``apiVersion:`` and ``kind:`` were deleted by mistake.
    """
    removed = (pair.before[title] for pair in pairs for title in pair.removed)
    emptied = {os.path.realpath(document.place.file) for document in removed}
    for name in (name for each in new.passed_over for name in facts_of(each).names):
        path = os.path.realpath(name)
        if path not in revision.files:
            continue
        text = re.sub("#.*", "", searchable_text(Path(path).read_bytes()))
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
    """Yield the changed manifests that discovery skips, although kubectl applies them.

    One kind is in a directory such as ``node_modules``. The other gains the annotation with which
    kustomize marks an object as not to be applied.
    """
    documents = (each for release in new.releases for each in release.documents)
    read = set(map(os.path.realpath, {each.place.file for each in documents}))
    tops = list(map(os.path.realpath, paths))
    for name, old in revision.files.items():
        path = Path(name)
        below = [path.relative_to(top).parts for top in tops if path.is_relative_to(top)]
        if not below or not name.endswith(MANIFEST_SUFFIXES):
            continue
        if os.path.realpath(name) != name:
            continue  # it is a link
        content = FileTree().read_or_empty(name) if path.is_file() else b""
        is_hidden = all(set(parts) & set(IGNORED_DIRECTORIES) for parts in below)
        is_manifest = b"apiVersion" in content and b"metadata" in content
        marks_before = old.count(_LOCAL_CONFIG) if isinstance(old, bytes) else 0
        if is_hidden and is_manifest and name not in read:
            reason = "it is in a directory that is never searched"
        elif content.count(_LOCAL_CONFIG) > marks_before and not _is_built(path, revision.root):
            reason = f"an object in it has the annotation {_LOCAL_CONFIG.decode()}"
        else:
            continue
        yield UnreadInput.of_path(
            "file", os.path.relpath(name), reason, obstacle=UnreadReason.EXCLUDED
        )


def _is_built(path: Path, root: str) -> bool:
    """Return whether a file is inside a kustomization or a chart, which have their own rules."""
    return any(
        (folder / marker).exists()
        for folder in path.parents
        if folder.is_relative_to(root)
        for marker in (*KUSTOMIZATION_FILE_NAMES, "Chart.yaml")
    )


def repinned_releases(pair: EnvironmentPair) -> Iterator[UnreadInput]:
    """Yield the releases that the change points at another revision of this repository.

    An example is an Application whose ``targetRevision`` goes from ``v1`` to ``v2``: both sides are
    read from the work tree, so they would look equal.
    """
    if not pair.is_upgrade:
        return
    new_pins = _count_pins(pair.new) - _count_pins(pair.old)
    old_names = {each.name for each in pair.old.releases}
    for release in pair.new.releases:
        if release.name in old_names:
            yield from (pin for pin in release.pinned if (release.name, pin.digest) in new_pins)


def _count_pins(environment: Environment) -> Counter[tuple[str, str]]:
    """Count the releases by name and revision. Several can have one name, each with its own."""
    return Counter(
        (release.name, digest)
        for release in environment.releases
        for digest in {pin.digest for pin in release.pinned}
    )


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
    inputs = list(map(os.path.realpath, (*paths, *files)))
    for path in revision.unknown:
        if any(is_within(path, each) or is_within(each, path) for each in inputs):
            reason = "its old commit is not available"
            fix = "fetch its history"
            yield UnreadInput.of_path("submodule", os.path.relpath(path), reason, fix)
