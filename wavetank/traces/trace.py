"""A trace: everything needed to run one counterexample again, exactly.

The actions alone decide the states, so a trace holds actions and no states; the digests along
the way tell when the model has changed under it. One trace is one JSON file (``trace_file``).
"""

from __future__ import annotations

from typing import Any

from attrs import field, frozen

from wavetank.model.world import Action

TRACE_VERSION = 2
"""The format of new traces. Format 1 differs in its digests, which include module paths."""


@frozen
class Trace:
    """One run of a layer from its start, and what it shows.

    ``layer``: name of the layer; ``config``: its configuration (the layer's attrs class).
    ``defect``: id of the defect that was put back, or None for the clean model.
    ``actions``: what happened, in order, while faults could strike.
    ``invariant``: name of the invariant that the last step breaks; for an ``eventually``
    invariant, the one that is not reached within its bound of fair rounds after the actions.
    ``evidence``: the sentences that it yielded. ``verdict``: ``violated``, or for ``eventually``
    ``livelock`` (a state repeats) or ``not_reached`` (the bound was hit without a repetition);
    ``held`` for a session with real clients that is kept although nothing was broken.
    ``digests``: stable digests of the world: at the start, then after each action.
    ``made_by``: versions of what made it, by name. ``driver`` and ``seed``: how it was found.
    ``manifests``: paths of the manifests that the configuration came from, if any.
    ``loop``: of a livelock in another fair order than the layer's rounds, the steps that repeat.
    """

    layer: str
    config: Any
    actions: tuple[Action, ...]
    invariant: str
    evidence: tuple[str, ...]
    defect: str | None = None
    verdict: str = "violated"
    digests: tuple[str, ...] = ()
    driver: str = ""
    seed: int | None = None
    made_by: dict[str, str] = field(factory=dict, eq=False)
    manifests: tuple[str, ...] = ()
    version: int = TRACE_VERSION
    loop: tuple[Action, ...] = ()
