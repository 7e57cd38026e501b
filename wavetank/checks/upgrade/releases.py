"""Splits an upgrade into one for each release that changes.

In each of these, the other releases already run in their new version.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from attrs import evolve

from wavetank.checks.upgrade.patches import patchable_manifest_of
from wavetank.checks.upgrade.plan import (
    ManifestEntry,
    Upgrade,
    manifest_entries,
    plan_release_upgrade,
)
from wavetank.invariants.operations.upgrades import depends_on_object
from wavetank.manifests import Manifests
from wavetank.manifests.releases import ReleaseIndex
from wavetank.model.grouping import group_by
from wavetank.search.reduction.object_dependencies import ObjectDependencyGraph, restrict_manifests


def is_object_unchanged(old: ManifestEntry | None, new: ManifestEntry | None) -> bool:
    """Return whether an object is in both versions, and is written with the same fields."""
    if old is None or new is None or old.obj != new.obj:
        return False
    return old.place.tree is new.place.tree or patchable_manifest_of(old) == patchable_manifest_of(
        new
    )


def plan_upgrades_by_release(
    old: Manifests, new: Manifests, tool: str = "auto", *, is_narrow: bool = False
) -> Iterator[Upgrade]:
    """Yield the upgrades, each simulated among the objects that its changes can affect.

    A single release is simulated whole, unless ``is_narrow``.
    """
    before = manifest_entries(old)
    after = manifest_entries(new)
    old_releases = ReleaseIndex(old)
    new_releases = ReleaseIndex(new)
    releases = {name: new_releases.of(name) for name in after}
    is_single = len(set(releases.values()) - {""}) <= 1
    if is_single and not is_narrow:
        yield plan_release_upgrade(old, new, tool, release=max(releases.values(), default=""))
        return
    shared = Counter((old_releases.of(name), releases[name]) for name in after if name in before)
    # Map each old release to the new one that has most of its objects.
    successors = dict(pair for pair, _ in reversed(shared.most_common()))
    for name, entry in before.items():
        if not entry.is_live or old_releases.of(name) in successors:
            releases.setdefault(name, successors.get(old_releases.of(name), old_releases.of(name)))
    members = {key: set(names) for key, names in group_by(releases, releases.__getitem__).items()}
    graphs = ObjectDependencyGraph(old), ObjectDependencyGraph(new)
    for release, own_objects in sorted(members.items()):
        changed = {
            name
            for name in own_objects
            if not is_object_unchanged(before.get(name), after.get(name))
        }
        if not changed:
            continue
        removed = [before[name].obj for name in changed - after.keys()]
        affected = changed | {
            n for n, e in after.items() if any(depends_on_object(e.obj, g) for g in removed)
        }
        affected |= {name for name in own_objects if name in after and after[name].hook_events}
        # Two passes, because what one version adds can have dependencies in the other.
        for graph in (*graphs, *graphs):
            affected = graph.around(affected)
        others = {name: each for name, each in after.items() if name not in own_objects}
        running = {n: e for n, e in before.items() if n in own_objects or e.is_live} | others
        start = evolve(
            old,
            objects=tuple(each.obj for each in running.values()),
            places=tuple(each.place for each in running.values()),
            stand_ins=(*old.stand_ins, *(e for e in new.stand_ins if e.title in others)),
        )
        upgrade = plan_release_upgrade(start, new, tool, release=release, members=own_objects)
        yield evolve(upgrade, simulated=frozenset(affected))


def with_simulated_objects_only(upgrade: Upgrade) -> Upgrade:
    """Return the upgrade with only the objects that are simulated."""
    if (names := upgrade.simulated) is None:
        return upgrade
    return evolve(
        upgrade,
        old=restrict_manifests(upgrade.old, names),
        new=restrict_manifests(upgrade.new, names),
        running={name: each for name, each in upgrade.running.items() if name in names},
        changes=tuple(each for each in upgrade.changes if each.entry.name in names),
        simulated=None,
    )
