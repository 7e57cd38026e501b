"""Gives plain manifests their verdict, although an object among them installs a remote chart."""

from __future__ import annotations

from attrs import evolve

from wavetank.manifests.repository import Release, Repository
from wavetank.manifests.repository.contents import WORKLOAD_KINDS
from wavetank.manifests.unread import UnreadReason


def without_remote_add_ons(repository: Repository) -> Repository:
    """Leave out the remote releases, if all that was read is plain manifests with a workload.

    Such a release is one more object of the input. Where charts, kustomizations, Flux or Argo CD
    supply objects, the releases are what the user wants checked, so they stay skipped.
    """
    read = [r for each in repository.environments for r in each.releases if r.documents]
    is_plain = all(each.name.startswith("directory ") for each in read)
    kinds = {document.kind for each in read for document in each.documents}
    if not is_plain or kinds.isdisjoint((*WORKLOAD_KINDS, "Job", "Pod")):
        return repository
    environments = (
        evolve(each, releases=tuple(map(_left_out_if_remote, each.releases)))
        for each in repository.environments
    )
    return evolve(repository, environments=tuple(environments))


def _left_out_if_remote(release: Release) -> Release:
    unread = (
        evolve(
            each,
            obstacle=UnreadReason.EXCLUDED,
            reason=f"{each.reason}, so it was not checked; --download fetches it",
        )
        if each.obstacle is UnreadReason.UNAVAILABLE and each.is_remote
        else each
        for each in release.unread
    )
    return evolve(release, unread=tuple(unread)) if release.owner else release
