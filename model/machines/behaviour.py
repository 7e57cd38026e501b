"""Scripted container behaviour, which a configuration can declare for an image or a container.

Times are seconds from the start of the container, so its whole timeline is known when it starts
(``container_timeline.py``) and needs no polling. For an image without a declared behaviour, the
drivers choose what its containers do.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from attrs import field
from attrs.validators import in_

from wavetank.model.api.quantity import NotAQuantity, parse_resource_quantity
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.stated_fields import records_stated, setting_fields
from wavetank.model.values import frozen


def _validate_nonnegative_seconds(config: Any, attribute: Any, seconds: int | None) -> None:
    if seconds is not None and seconds < 0:
        raise ValueError(f"{attribute.name}: expected at least 0 seconds, found {seconds}")


def _validate_optional_bool(config: Any, attribute: Any, value: bool | None) -> None:
    if value is not None and type(value) is not bool:
        raise ValueError(f"{attribute.name}: expected True or False, found {value!r}")


def _to_bytes(size: int | str) -> int:
    """Convert a quantity such as ``100Mi`` to bytes. Raises ``ValueError``."""
    try:
        return parse_resource_quantity("memory", size) if isinstance(size, str) else size
    except NotAQuantity:
        raise ValueError(f"expected bytes or a quantity such as 100Mi, found {size!r}") from None


def _to_timed_lines(
    lines: Iterable[str | tuple[int, str]] | None,
) -> tuple[tuple[int, str], ...] | None:
    """Give each line its second. One without follows the line before it. Raises ``ValueError``."""
    if lines is None:
        return None
    expected = 'logs: expected a list such as ["started", (30, "half done")]'
    if not isinstance(lines, list | tuple):
        raise ValueError(f"{expected}, found {lines!r:.60}")
    timed: list[tuple[int, str]] = []
    for line in lines:
        earliest = timed[-1][0] if timed else 0
        match line:
            case str():
                timed.append((earliest, line))
            case (int(seconds), str(text)) if seconds >= earliest:
                timed.append((seconds, text))
            case _:
                raise ValueError(f"{expected}, in the order of time, found {line!r:.60}")
    return tuple(timed)


def _to_lines(lines: Iterable[str]) -> tuple[str, ...]:
    if not isinstance(lines, list | tuple) or not all(isinstance(each, str) for each in lines):
        raise ValueError(f"logs_at_exit: expected a list of strings, found {lines!r:.60}")
    return tuple(lines)


@records_stated("opens_after", "stops_in")
@frozen
class Behaviour:
    """The scripted behaviour of a container. Times are seconds from its start.

    In a test and in ``check``, it changes only the fields that it names. Without ``opens_after``,
    ``stops_in`` or ``ends_after``, the start-up, the shutdown or a Job's run keeps its range.

    - ``opens_after``: when it opens its ports and starts to respond.
    - ``ports``: the ports that it opens; empty means any port.
    - ``hangs_after``: when it stops responding, while its ports stay open; None if never.
    - ``answers_in``: how long a response takes.
    - ``ends_after``, ``exit_code``: when it exits by itself, and with which code. With None, a
      server never exits, and the container of a Job or an init container may complete at any time.
    - ``stops_in``: how long it takes to exit after SIGTERM; None if it ignores SIGTERM.
    - ``hook_takes``: the duration of its preStop hook's command or request.
    - ``memory``, ``leaks``: its initial memory use in bytes, and the growth per second.
    - ``disk``, ``writes``: its initial use of the node's disk in bytes, and the growth per second.
    - ``binds``: ports that it needs for itself. It exits if another container of its pod has one.
    - ``accepts_after_sigterm``: False if it closes its ports at SIGTERM, and only finishes the
      requests that are open. With True it accepts new ones until it exits. With None it does too,
      but a test's claims must then hold for both kinds of server.
    - ``closes_after``: when it closes its ports and keeps running; None if never.
    - ``sigterm_exit_code``: its exit code if SIGTERM stops it. With None, that is 143 for the
      container of a Job, whose work is not done, and 0 for a server.
    - ``serves_after``: when it starts to respond, if its ports open earlier. Until then, only a
      ``tcpSocket`` probe succeeds.
    - ``logs``: the lines that it prints, as in ``["started", (30, "half done")]``. With None, it
      prints one line at its start, unless it has ``logs_at_exit``.
    - ``logs_at_exit``: the lines that it prints last, if it exits with its own ``exit_code``. In
      any line, ``$(NAME)`` is a variable of its ``env``, and ``$(HOSTNAME)`` is its pod's name.
    - ``explicit``: the fields that are named although they have their default value. Machines,
      plain tests and ``check`` set this. With None, every field counts as named.

    A size may also be given as a quantity, such as ``"100Mi"``.
    """

    stated_defaults: tuple[str, ...] = field(
        default=(), kw_only=True, eq=False, repr=False, metadata={"digest": False}
    )
    opens_after: int = field(default=0, validator=_validate_nonnegative_seconds)
    ports: tuple[int, ...] = ()
    hangs_after: int | None = field(default=None, validator=_validate_nonnegative_seconds)
    answers_in: int = field(default=0, validator=_validate_nonnegative_seconds)
    ends_after: int | None = field(default=None, validator=_validate_nonnegative_seconds)
    exit_code: int = 0
    stops_in: int | None = field(default=0, validator=_validate_nonnegative_seconds)
    hook_takes: int = field(default=0, validator=_validate_nonnegative_seconds)
    memory: int = field(default=0, converter=_to_bytes)
    leaks: int = field(default=0, converter=_to_bytes)
    disk: int = field(default=0, converter=_to_bytes)
    writes: int = field(default=0, converter=_to_bytes)
    binds: tuple[int, ...] = ()
    accepts_after_sigterm: bool | None = field(default=None, validator=_validate_optional_bool)
    closes_after: int | None = field(default=None, validator=_validate_nonnegative_seconds)
    sigterm_exit_code: int | None = None
    serves_after: int | None = field(default=None, validator=_validate_nonnegative_seconds)
    logs: tuple[tuple[int, str], ...] | None = field(default=None, converter=_to_timed_lines)
    logs_at_exit: tuple[str, ...] = field(default=(), converter=_to_lines)
    explicit: tuple[str, ...] | None = field(default=None, kw_only=True, repr=False)

    @property
    def responds_after(self) -> int:
        """The seconds until it has opened its ports and serves."""
        return max(self.opens_after, self.serves_after or 0)

    def as_declaration(self) -> Behaviour:
        """Return a behaviour that changes only the fields that were given to its constructor."""
        if self.explicit is not None:
            return self
        return evolve(self, explicit=self.stated_defaults)

    def named_fields(self) -> dict[str, Any]:
        """Return the fields that it changes, with their values."""
        named = {}
        for each in setting_fields(Behaviour):
            value = getattr(self, each.name)
            if self.explicit is None or each.name in self.explicit or value != each.default:
                named[each.name] = value
        named.pop("explicit", None)
        return named


ANY_WORKLOAD = "*"
"""The key of the durations of all workloads that have none of their own."""


EARLY_PHASE, LATE_PHASE, USUAL_PHASE = PROBE_PHASES = ("early", "late", "usual")
"""A probe's timer starts with its container, ticks just before each change, or starts with the pod.
"""


@frozen
class Durations:
    """The seconds that a workload's containers take, unless a ``Behaviour`` names them.

    - ``startup``: from a container's start until it listens.
    - ``shutdown``: from SIGTERM until it exits.
    - ``run``: until the container of a Job's pod completes.
    - ``startup_from``: the time before which containers start at once, such as a warm-up's end.
    - ``fits_probes``: ``startup`` is shortened to what the startup and liveness probes allow.
    - ``known_startups``: by a container's name, the seconds below which that does not shorten it.
    - ``obeys_probe_delays``: readiness waits for ``initialDelaySeconds`` even if ``startup`` is 0.
    - ``accepts_after_sigterm``: as in :class:`Behaviour`.
    - ``containers``: by name, the start-up and shutdown of containers that are quicker.
    - ``overrides``: the fields of ``Behaviour`` for which these durations take precedence over a
      pod annotation, because the test declares them for this workload.
    - ``slow_pod``, ``of_peers``: the key of the only pod that takes this long, or "", and the
      creation, start-up, shutdown and run of all others.

    No ``Behaviour`` replaces these two fields.

    - ``creation``: from a pod's admission until its first container starts. If it is not 0, each
      later start or restart takes one second.
    - ``probe_phase``: one of :data:`PROBE_PHASES`.
    """

    startup: int = field(default=0, validator=_validate_nonnegative_seconds)
    shutdown: int = field(default=0, validator=_validate_nonnegative_seconds)
    run: int = field(default=0, validator=_validate_nonnegative_seconds)
    startup_from: int = 0
    fits_probes: bool = False
    obeys_probe_delays: bool = False
    accepts_after_sigterm: bool | None = None
    creation: int = field(default=0, validator=_validate_nonnegative_seconds)
    probe_phase: str = field(default=EARLY_PHASE, validator=in_(PROBE_PHASES))
    containers: FrozenMap[str, tuple[int, int]] = FrozenMap()
    overrides: tuple[str, ...] = ()
    slow_pod: str = ""
    of_peers: tuple[int, int, int, int] = (0, 0, 0, 0)
    known_startups: FrozenMap[str, int] = FrozenMap()
