"""Finds the old version of a release that a change repairs.

A base that does not render was never deployed, so the cluster still runs an earlier version.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from attrs import evolve

from wavetank.manifests.repository import Environment, Release, Repository
from wavetank.manifests.unread import UnreadReason

MAX_ANCESTORS = 5
"""The most commits before the base that are rendered in search of that version."""


def fails_to_render(release: Release) -> bool:
    """Return whether a release has no objects because it fails to render."""
    return not release.documents and any(e.obstacle is UnreadReason.FAILED for e in release.unread)


def with_last_rendered(
    old: Repository, new: Repository, ancestors: Iterable[tuple[str, Repository]]
) -> tuple[Repository, dict[str, str]]:
    """Return the base with those versions, and the commit from which each release comes."""
    now = _releases_by_key(new)
    wanted = {key for key, each in _releases_by_key(old).items() if fails_to_render(each)}
    wanted &= {key for key, each in now.items() if each.documents}
    commits = dict[str, str]()
    for commit, earlier in ancestors if wanted else ():
        then = _releases_by_key(earlier)
        wanted &= then.keys()
        if found := {key for key in wanted if then[key].documents}:
            # What a broken release lists can appear as a root of its own.
            known = {name for _, name in (*then, *now)}
            restored = (
                evolve(each, releases=tuple(_restore_earlier_releases(each, then, found, known)))
                for each in old.environments
            )
            old = evolve(old, environments=tuple(each for each in restored if each.releases))
            commits |= {name: commit for _, name in sorted(found)}
        if not (wanted := wanted - found):
            break
    return old, commits


_ReleaseKey = tuple[str, str]
"""The names of an environment and of one of its releases."""


def _releases_by_key(repository: Repository) -> dict[_ReleaseKey, Release]:
    return {(e.name, each.name): each for e in repository.environments for each in e.releases}


def _restore_earlier_releases(
    environment: Environment,
    then: dict[_ReleaseKey, Release],
    found: set[_ReleaseKey],
    known: set[str],
) -> Iterator[Release]:
    """Yield its releases, with the earlier version of those ``found`` and of what they deploy."""
    earlier = dict[str, Release]()
    for key, each in then.items():
        is_child = each.owner and each.owner.place.release in earlier
        if key[0] == environment.name and (key in found or is_child):
            earlier[each.name] = each
    sources = {d.place.file for key in found for d in then[key].documents}
    for each in environment.releases:
        is_part = each.name not in known and any(d.place.file in sources for d in each.documents)
        if each.name not in earlier and not is_part:
            yield each
    yield from earlier.values()
