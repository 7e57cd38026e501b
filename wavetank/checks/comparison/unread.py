"""Decides whether a change touches what could not be read. If it does, it cannot pass."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence

from attrs import evolve

from wavetank.checks.comparison.pairing import Pair
from wavetank.checks.comparison.revision import Revision
from wavetank.manifests.located_yaml import SourceLocation
from wavetank.manifests.repository import Repository
from wavetank.manifests.unread import Obstacle, Unread


def is_touched(unread: Unread, before: Sequence[Unread], revision: Revision) -> bool:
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


def judge_touched(unread: Unread, before: Sequence[Unread], pair: Pair) -> Unread:
    """Return it as invalid if the change broke it. What was broken already is only unavailable."""
    earlier = [each for each in before if each.title == unread.title]
    if unread.obstacle is Obstacle.INVALID and any(e.reason == unread.reason for e in earlier):
        reason = f"it is invalid in the base too: {unread.reason}"
        return evolve(unread, obstacle=Obstacle.UNAVAILABLE, reason=reason, fix="correct it")
    known = {*pair.before, *(each.name for each in pair.old.releases if each.documents)}
    was_read = (
        pair.is_upgrade
        and unread.title in known
        and all(e.obstacle is not Obstacle.FAILED for e in earlier)
    )
    if unread.obstacle is Obstacle.FAILED and was_read:
        where = f"{unread.place.file}:{unread.place.line}"
        message = f"{where}: the change breaks {unread.title}: {unread.reason}"
        return evolve(unread, obstacle=Obstacle.INVALID, message=message, fix="")
    return unread


def removed_unread(pair: Pair, new: Repository) -> Iterator[Unread]:
    """Yield the removed releases whose objects were never seen, if others may still need them."""
    names, digests = {each.name for each in pair.new.releases}, {e.digest for e in new.unread}
    broken = {each.name for each in pair.new.releases if each.unread and not each.documents}
    users = [e for e in pair.after.values() if ".source.toolkit." not in e.kind]
    for release in (each for each in pair.old.releases if each.tool and each.name not in names):
        if release.owner and release.owner.place.release in broken:
            continue  # what deploys it is reported as unread
        words = set(re.split(r"[ /]", release.name)[-1].split("-"))
        spaces = {each.namespace for each in release.unread}
        if not any(e.namespace in spaces or words & {*re.split(r"\W", e.text)} for e in users):
            continue  # it goes with its namespace, and with all that names it
        for each in release.unread if pair.is_upgrade and names else ():
            if (
                each.obstacle in (Obstacle.UNAVAILABLE, Obstacle.EXCLUDED)
                and each.digest not in digests
            ):
                yield evolve(each, reason=f"the change removes it, and {each.reason}")


def moved_revisions(pair: Pair) -> Iterator[Unread]:
    """Yield the releases that the change points at another revision of this repository."""
    before = {each.name: {pin.digest for pin in each.pinned} for each in pair.old.releases}
    for release in (each for each in pair.new.releases if pair.is_upgrade and each.name in before):
        yield from (pin for pin in release.pinned if pin.digest not in before[release.name])


def without_history(paths: Sequence[str], new: Repository, revision: Revision) -> Iterator[Unread]:
    """Yield the input of which Git has no old version: ignored files, and moved submodules."""
    documents = (d for each in new.environments for r in each.releases for d in r.documents)
    files = {
        each.place.file for each in documents if not (each.place.release and each.place.template)
    }
    for path in revision.ignored(paths) or revision.ignored(sorted(files)):
        fix = "check its source and --exclude it, or compare two renderings with --from"
        reason = "Git ignores it, so its old version is unknown"
        yield Unread(f"path {path}", reason, SourceLocation(path, 1, 1), fix)
    inputs = [f"{os.path.realpath(each)}/" for each in (*paths, *files)]
    for path in revision.unknown:
        if any(f"{path}/".startswith(each) or each.startswith(f"{path}/") for each in inputs):
            place, fix = SourceLocation(os.path.relpath(path), 1, 1), "fetch its history"
            yield Unread(f"submodule {place.file}", "its old commit is not available", place, fix)
