"""Deployment replica arithmetic: the number of pods that each ReplicaSet should have.

Models ``rolling.go``, ``sync.go`` (scale) and ``deployment_util.go`` of the deployment controller
as pure functions of numbers, without API objects, caches or time. Availability comes from the
ReplicaSets' *status*, which another controller wrote from its own cache and which may be stale;
that is the caller's concern.

Each decision is a small named function, so that a defect can replace it.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from wavetank.model.evolve import evolve
from wavetank.model.values import frozen


@frozen
class ReplicaSetSize:
    """The fields of a ReplicaSet that the replica arithmetic uses.

    - ``name``: breaks ties in age.
    - ``replicas``: ``spec.replicas``.
    - ``available``: ``status.availableReplicas``.
    - ``created``: orders ReplicaSets by age; any increasing number will do.
    - ``desired``, ``max_replicas``: the ``desired-replicas`` and ``max-replicas`` annotations
      written when the ReplicaSet was last scaled, or None if absent.
    """

    name: str
    replicas: int
    available: int = 0
    created: int = 0
    desired: int | None = None
    max_replicas: int | None = None


@frozen
class ResolvedStrategy:
    """A Deployment's desired replica count and its rolling update limits.

    - ``replicas``: the Deployment's ``spec.replicas``.
    - ``max_surge``, ``max_unavailable``: pod counts, as returned by :func:`resolve_fenceposts`.
    """

    replicas: int
    max_surge: int
    max_unavailable: int

    @classmethod
    def of(
        cls, replicas: int, max_surge: int | str, max_unavailable: int | str
    ) -> ResolvedStrategy:
        """Build a strategy, resolving percentages against ``replicas``."""
        surge, unavailable = resolve_fenceposts(max_surge, max_unavailable, replicas)
        return cls(replicas, surge, min(unavailable, replicas))

    @property
    def most(self) -> int:
        """The maximum number of pods, excluding terminating ones.

        If the sum overflows, it is negative, and no new ReplicaSet grows (``NewRSNewReplicas``).
        """
        return _wrap_int32(self.replicas + self.max_surge)

    @property
    def least_available(self) -> int:
        """The minimum number of available pods."""
        return self.replicas - self.max_unavailable


@frozen
class RolloutReplicaSets:
    """A Deployment's ReplicaSets.

    ``new``: the one with the current template, or None if it does not exist yet. ``old``: the
    others, oldest first.
    """

    new: ReplicaSetSize | None
    old: tuple[ReplicaSetSize, ...] = ()

    @classmethod
    def of(cls, new: ReplicaSetSize | None, old: Iterable[ReplicaSetSize]) -> RolloutReplicaSets:
        """Build a rollout, sorting the old ReplicaSets by age."""
        return cls(new, tuple(sorted(old, key=_creation_sort_key)))

    @property
    def everything(self) -> tuple[ReplicaSetSize, ...]:
        """All ReplicaSets, the new one last."""
        return self.old if self.new is None else (*self.old, self.new)


def _creation_sort_key(replica_set: ReplicaSetSize) -> tuple[int, str]:
    return replica_set.created, replica_set.name


def _total_replicas(replica_sets: Iterable[ReplicaSetSize]) -> int:
    return sum(rs.replicas for rs in replica_sets)


def _active_replica_sets(replica_sets: Iterable[ReplicaSetSize]) -> tuple[ReplicaSetSize, ...]:
    return tuple(rs for rs in replica_sets if rs.replicas > 0)


def resolve_int_or_percent(value: int | str, total: int, *, round_up: bool) -> int:
    """Resolve an integer, or a percentage of ``total`` such as ``"25%"``, to a count.

    Raise ``ValueError`` for a string that is not a percentage.
    """
    if isinstance(value, int):
        return value
    if not (value.endswith("%") and value[:-1].isdecimal()):
        raise ValueError(f"{value!r} is neither an integer nor a percentage such as '25%'")
    share = int(value[:-1]) * total
    return -(-share // 100) if round_up else share // 100


def resolve_fenceposts(
    max_surge: int | str, max_unavailable: int | str, desired: int
) -> tuple[int, int]:
    """Resolve (maxSurge, maxUnavailable) to counts, rounding surge up and unavailable down.

    If both are zero the rollout could never progress, so unavailable becomes 1.
    """
    surge = resolve_int_or_percent(max_surge, desired, round_up=True)
    unavailable = resolve_int_or_percent(max_unavailable, desired, round_up=False)
    return (surge, 1) if surge == 0 and unavailable == 0 else (surge, unavailable)


def new_replica_set_replicas(strategy: ResolvedStrategy, total: int, new: int) -> int:
    """Return the new ReplicaSet's next size, limited by ``replicas`` and maxSurge.

    ``total`` is the sum of ``spec.replicas`` over all ReplicaSets, and ``new`` is that of the new
    one.
    """
    return min(strategy.replicas, new + max(0, strategy.most - total))


def max_scale_down_count(strategy: ResolvedStrategy, total: int, new_unavailable: int) -> int:
    """Return how many old pods can be removed, without relying on unavailable new pods."""
    return total - strategy.least_available - new_unavailable


def rolling_update_step(strategy: ResolvedStrategy, rollout: RolloutReplicaSets) -> dict[str, int]:
    """Return the new sizes, by ReplicaSet name, for one step of a rolling update.

    The new ReplicaSet is scaled up (or down to ``replicas``) first. Only if its size is unchanged
    are the old ones scaled down: unhealthy pods first, then as many as availability allows.
    """
    new = rollout.new
    assert new is not None, "the new ReplicaSet must exist before a rolling update step"
    grown = new_replica_set_replicas(strategy, _total_replicas(rollout.everything), new.replicas)
    if grown != new.replicas:
        return {new.name: grown}
    return _reconcile_old_replica_sets(strategy, rollout, new)


def _reconcile_old_replica_sets(
    strategy: ResolvedStrategy, rollout: RolloutReplicaSets, new: ReplicaSetSize
) -> dict[str, int]:
    old = _active_replica_sets(rollout.old)
    total = _total_replicas(rollout.everything)
    budget = max_scale_down_count(strategy, total, new.replicas - new.available)
    if budget <= 0:
        return {}
    cleaned = cleanup_unhealthy_replicas(old, budget)
    available = sum(rs.available for rs in (*cleaned, new))
    shrunk = _scale_down_old_replica_sets(cleaned, available - strategy.least_available)
    return {rs.name: rs.replicas for rs in shrunk if rs not in old}


def cleanup_unhealthy_replicas(
    old: Sequence[ReplicaSetSize], budget: int
) -> tuple[ReplicaSetSize, ...]:
    """Scale down the old ReplicaSets, oldest first, by up to ``budget`` unavailable pods."""
    return _scale_down_old_replica_sets(old, budget, keeps_available=True)


def _scale_down_old_replica_sets(
    old: Sequence[ReplicaSetSize], budget: int, *, keeps_available: bool = False
) -> tuple[ReplicaSetSize, ...]:
    """Scale down the old ReplicaSets, oldest first, by up to ``budget`` pods in total."""
    shrunk = []
    for rs in old:
        removable = rs.replicas - rs.available if keeps_available else rs.replicas
        removed = max(0, min(budget, removable))
        budget -= removed
        shrunk.append(evolve(rs, replicas=rs.replicas - removed))
    return tuple(shrunk)


def find_active_or_latest(rollout: RolloutReplicaSets) -> ReplicaSetSize | None:
    """Return the only active ReplicaSet, or None if several are active.

    If none is active, return the new one, or else the newest old one.
    """
    active = _active_replica_sets(rollout.everything)
    if len(active) > 1:
        return None
    return next(reversed(active or rollout.everything), None)


def is_saturated(strategy: ResolvedStrategy, new: ReplicaSetSize | None) -> bool:
    """Return whether the new ReplicaSet alone has all the desired replicas available."""
    return new is not None and (new.replicas == new.desired == new.available == strategy.replicas)


def sizes_after_scaling(
    strategy: ResolvedStrategy,
    rollout: RolloutReplicaSets,
    *,
    rolling: bool = True,
    status_replicas: int | None = 0,
) -> dict[str, int]:
    """Return the new sizes, by name, after ``spec.replicas`` changed or while paused.

    A single active ReplicaSet takes the whole change. During a rolling update, the active
    ReplicaSets share it in proportion to their sizes, and all appear in the result even if
    unchanged. ``status_replicas`` is the Deployment's ``status.replicas``, the fallback for a
    ReplicaSet without the ``max-replicas`` annotation. With None, such a ReplicaSet gets no share.
    """
    single = find_active_or_latest(rollout)
    if single is not None:
        return {} if single.replicas == strategy.replicas else {single.name: strategy.replicas}
    if is_saturated(strategy, rollout.new):
        return {rs.name: 0 for rs in _active_replica_sets(rollout.old)}
    return _scale_proportionally(strategy, rollout, status_replicas) if rolling else {}


def _scale_proportionally(
    strategy: ResolvedStrategy, rollout: RolloutReplicaSets, status_replicas: int | None
) -> dict[str, int]:
    active = _active_replica_sets(rollout.everything)
    allowed = strategy.most if strategy.replicas > 0 else 0
    to_add = _wrap_int32(allowed - _total_replicas(active))
    if not active:
        return {}
    # Largest first. On a tie, scale up the newer first and scale down the older first.
    by_age = sorted(active, key=_creation_sort_key, reverse=to_add > 0)
    ordered = sorted(by_age, key=lambda rs: -rs.replicas)
    sizes: dict[str, int] = {}
    added = 0
    for rs in ordered:
        share = replica_set_proportion(strategy, rs, to_add, added, status_replicas)
        sizes[rs.name] = _wrap_int32(rs.replicas + share)
        added = _wrap_int32(added + share)
    first = ordered[0]
    sizes[first.name] = max(0, _wrap_int32(sizes[first.name] + to_add - added))
    return sizes


def replica_set_proportion(
    strategy: ResolvedStrategy,
    rs: ReplicaSetSize,
    to_add: int,
    added: int,
    status_replicas: int | None,
) -> int:
    """Return the share of ``to_add`` for ``rs``, given that ``added`` are already assigned."""
    if to_add == added:
        return 0
    share = _replica_set_fraction(strategy, rs, status_replicas)
    remaining = _wrap_int32(to_add - added)
    return min(share, remaining) if to_add > 0 else max(share, remaining)


def _replica_set_fraction(
    strategy: ResolvedStrategy, rs: ReplicaSetSize, status_replicas: int | None
) -> int:
    """Return the change in size that keeps ``rs`` at the same share of the allowed total."""
    if strategy.replicas == 0:
        return -rs.replicas
    previous_total = status_replicas if rs.max_replicas is None else rs.max_replicas
    if previous_total is None:
        return 0
    if previous_total == 0:
        # Older releases divide by zero: infinity converts to the smallest int32 (on amd64).
        return _wrap_int32(-(2**31) - rs.replicas)
    product = _wrap_int32(rs.replicas * strategy.most)
    # A half rounds away from zero.
    size = (2 * abs(product) + previous_total) // (2 * previous_total)
    return _wrap_int32((size if product > 0 else -size) - rs.replicas)


def _wrap_int32(number: int) -> int:
    """Wrap ``number`` to a signed 32-bit integer, as the upstream Go code does."""
    return (number + 2**31) % 2**32 - 2**31
