"""List how the worker nodes of a simulated run differ from the real ones."""

from __future__ import annotations

from collections.abc import Iterator

from tools.real_control_plane.recording import Recording

HEARTBEAT_SECONDS = 15
"""A fault comes up to 10 s after a heartbeat, and the controller checks the nodes every 5 s."""

RETURN_SECONDS = 30
"""How much later a real node may be Ready again. Its kubelet reconnects, and posts a status."""

RESTART_SECONDS = 3

RETRY_SECONDS = 12
"""After a back-off, a real kubelet restarts a container only at its next attempt."""


def compare_readiness(node: int, real: Recording, model: Recording) -> Iterator[str]:
    for state, later in (("NotReady", HEARTBEAT_SECONDS), ("Ready", RETURN_SECONDS)):
        text = f"n{node} is {state}"
        times = _times(real, f"^{text}$"), _times(model, f"^{text}$")
        yield from _compare_times(text, *times, earlier=HEARTBEAT_SECONDS, later=later)


def compare_restarts(node: int, real: Recording, model: Recording) -> Iterator[str]:
    times = _restart_times(real, node), _restart_times(model, node)
    text = f"the container on n{node} restarts"
    yield from _compare_times(text, *times, earlier=RESTART_SECONDS, later=RETRY_SECONDS)


def compare_starts(real: Recording, model: Recording) -> Iterator[str]:
    """The scheduler may choose another node. A replacement waits for a node to be NotReady."""
    pattern = r"^the container on n\d starts"
    times = _times(real, pattern), _times(model, pattern)
    text = "containers start"
    yield from _compare_times(text, *times, earlier=HEARTBEAT_SECONDS, later=RETURN_SECONDS)


def _times(run: Recording, pattern: str) -> list[float]:
    return [event.second for event in run.events_matching(pattern)]


def _restart_times(run: Recording, node: int) -> list[float]:
    """Return the first start after each SIGKILL."""
    starts = _times(run, f"^the container on n{node} starts")
    kills = _times(run, f"^the container on n{node} gets SIGKILL")
    following = ([start for start in starts if start >= kill] for kill in kills)
    return [each[0] for each in following if each]


def _compare_times(
    text: str, real: list[float], model: list[float], earlier: int, later: int
) -> Iterator[str]:
    """Each real event may come this much earlier or later than the model's."""
    lags = [really - simulated for really, simulated in zip(real, model, strict=False)]
    if len(real) != len(model) or not all(-earlier <= lag <= later for lag in lags):
        yield f"{text} at {model} s in the model, and really at {real} s"
