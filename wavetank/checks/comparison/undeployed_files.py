"""Recognizes the files that remain after a change stops deploying them."""

from __future__ import annotations

from pathlib import Path

from attrs import evolve

from wavetank.checks.comparison.pairing import EnvironmentPair, release_directory, without_roots
from wavetank.checks.comparison.revision import BaseRevision
from wavetank.manifests.repository import Release, Repository
from wavetank.manifests.unread import UnreadInput, UnreadReason

_WORKLOAD_KINDS = ("Deployment", "StatefulSet", "DaemonSet", "CronJob")


def without_undeployed_directories(
    old: Repository, new: Repository, revision: BaseRevision
) -> Repository:
    """Drop the unchanged directories that are roots only because what deployed them is gone."""
    old_names = {each.name for each in old.releases}
    deployed = {d.place.file for each in old.releases if each.owner for d in each.documents}

    def is_retired(release: Release) -> bool:
        if release.name in old_names or not release_directory(release):
            return False
        files = {each.place.file for each in release.documents}
        return bool(files & deployed) and not _has_changes_under(
            revision, release_directory(release), *files
        )

    remaining = (without_roots(each, is_retired) for each in new.environments)
    return evolve(new, environments=tuple(e for e in remaining if e.releases))


def _has_changes_under(revision: BaseRevision, *paths: str) -> bool:
    prefixes = tuple(f"{Path(each).resolve()}/" for each in paths)
    return any(f"{name}/".startswith(prefixes) for name in revision.files)


def is_leftover_overlay(
    unread: UnreadInput, pair: EnvironmentPair, new: Repository, revision: BaseRevision
) -> bool:
    """Return whether the input is an undeployed overlay of an application that is being deleted.

    Only where Flux or Argo CD deploys other directories is an overlay known to be undeployed.
    """
    old = next((each for each in pair.old.releases if each.name == unread.title), None)
    if unread.obstacle is not UnreadReason.FAILED or old is None or old.owner:
        return False
    sources = {Path(each.place.file).resolve().parent for each in old.documents}
    workloads = {(d.kind, d.name) for d in old.documents if d.kind in _WORKLOAD_KINDS}
    return (
        bool(workloads)
        and not any((d.kind, d.name) in workloads for each in new.releases for d in each.documents)
        and any(each.owner and each.documents for each in new.releases)
        and not all(map(Path.exists, sources))
        and not _has_changes_under(revision, release_directory(old))
    )
