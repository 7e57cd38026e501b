"""A profile of the scheduler: its plugins, and how they are run for one pod.

Models ``framework/runtime``. Rules of this file: it knows no filter and no score by name. The
default is that of the current release; what another does otherwise is in a file of its own.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any, TypeAlias

from attrs import frozen

from wavetank.model.api.causes import nearest
from wavetank.model.api.pod import Pod
from wavetank.model.evolve import evolve
from wavetank.model.same import once
from wavetank.model.scheduler.config import ProfileConfig
from wavetank.model.scheduler.plugin import POINTS, Plugin
from wavetank.model.scheduler.plugins import PREEMPTION, default_plugins
from wavetank.model.scheduler.refusal import Refusal
from wavetank.model.scheduler.release_1_20 import plugins_1_20
from wavetank.model.scheduler.snapshot import NodeInfo, Snapshot

Filter: TypeAlias = Callable[[Pod, NodeInfo, Any], Refusal | None]

Prepared: TypeAlias = Sequence[tuple[Plugin, Filter, Any]]
"""The plugins that have something to ask of nodes in one cycle, with their filters and states."""


@frozen(eq=False)
class Profile:
    """What is made of a ``config``: its ``plugins`` by name, in their order.

    ``at``: by extension point those that have it, each with its function. ``preempts``: whether
    DefaultPreemption is among them.
    """

    config: ProfileConfig
    plugins: Mapping[str, Plugin]
    at: Mapping[str, tuple[tuple[Plugin, Any], ...]]
    preempts: bool

    @property
    def is_1_20(self) -> bool:
        """Whether it preempts and backs off as that release did."""
        return self.config.release == "1.20"

    @property
    def filters(self) -> tuple[tuple[str, Filter], ...]:
        """Each filter by itself, by name, as a function of pod, node and snapshot."""
        return tuple((each.name, partial(self._alone, each)) for each, _ in self.at["filter"])

    def _alone(self, one: Plugin, pod: Pod, info: NodeInfo, snapshot: Snapshot) -> Refusal | None:
        rows = [row for row in prepared(self, pod, snapshot) if row[0] is one]
        return first_refusal(rows, pod, info)[1]

    def refuses(self, pod: Pod, info: NodeInfo, snapshot: Snapshot) -> Refusal | None:
        """What the first plugin says that has something against the node."""
        return first_refusal(prepared(self, pod, snapshot), pod, info)[1]

    def scores(
        self, pod: Pod, nodes: Sequence[NodeInfo], snapshot: Snapshot
    ) -> Iterator[tuple[str, Sequence[int]]]:
        """Of each plugin that does not skip the pod: a score a node, normalised and weighed."""
        for plugin, score in self.at["score"]:
            raw = score(pod, nodes, snapshot)
            if raw is not None:
                points = raw if plugin.normalize is None else plugin.normalize(raw)
                yield plugin.name, [each * plugin.weight for each in points]

    def weighed(
        self, pod: Pod, nodes: Sequence[NodeInfo], snapshot: Snapshot
    ) -> Mapping[str, Mapping[str, int]]:
        """The same as node -> plugin -> points; a plugin that skips gives 0."""
        found = {info.name: {each.name: 0 for each, _ in self.at["score"]} for info in nodes}
        for name, points in self.scores(pod, nodes, snapshot) if nodes else ():
            for info, each in zip(nodes, points, strict=True):
                found[info.name][name] = each
        return found


@once
def prepared(profile: Profile, pod: Pod, snapshot: Snapshot) -> Prepared:
    """Run PreFilter. Where one refuses the pod, that is said of every node."""
    found = []
    for plugin, check in profile.at["filter"]:
        state = snapshot if plugin.pre_filter is None else plugin.pre_filter(pod, snapshot)
        if isinstance(state, Refusal):
            return [(plugin, lambda pod, info, said: said, evolve(state, of_the_pod=True))]
        if state is not None:
            found.append((plugin, check, state))
    return found


def first_refusal(rows: Prepared, pod: Pod, info: NodeInfo) -> tuple[str, Refusal | None]:
    """Run Filter: the first plugin that has something against the node, and what; or ("", None)."""
    for plugin, check, state in rows:
        refusal = check(pod, info, state)
        if refusal is not None:
            return plugin.name, refusal
    return "", None


def profile_of(config: ProfileConfig, own: Sequence[Plugin] = ()) -> Profile:
    """The profile with a user's ``own`` plugins: after the default ones, but before the binder.

    Raises ``ValueError`` for a plugin or extension point that is not there, for a strategy without
    its shape, and when nobody binds.
    """
    if config.scoring_strategy == "RequestedToCapacityRatio" and not config.shape:
        raise ValueError("the strategy RequestedToCapacityRatio needs a shape")
    *stock, binder = (plugins_1_20 if config.release == "1.20" else default_plugins)(config)
    rows = {each.name: each for each in (*stock, *own, binder)}
    for said in (*config.disabled, *config.weights):
        point, _, name = said.rpartition("/")
        if point not in ("", *POINTS):
            raise ValueError(f"no extension point {point!r}; there are: {', '.join(POINTS)}")
        if name not in rows and said != f"{point}/*":
            raise ValueError(f"no plugin {name!r}{nearest(name, rows)}; known: {', '.join(rows)}")
    plugins = {
        name: evolve(each, weight=config.weights.get(name, each.weight))
        for name, each in rows.items()
    }

    def is_on(point: str, name: str) -> bool:
        return {name, f"{point}/{name}", f"{point}/*"}.isdisjoint(config.disabled)

    at = {
        point: tuple(
            (each, getattr(each, point))
            for name, each in plugins.items()
            if getattr(each, point) is not None and is_on(point, name)
        )
        for point in POINTS
    }
    if not at["bind"]:
        raise ValueError(f"profile {config.scheduler_name}: at least one plugin has to bind")
    return Profile(config, plugins, at, is_on("post_filter", PREEMPTION))


CURRENT = profile_of(ProfileConfig())
RELEASE_1_20 = profile_of(ProfileConfig(release="1.20"))
