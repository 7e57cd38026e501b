"""The long flags of earlier releases, so that abbreviations of them keep their meaning.

argparse accepts any unique prefix of a flag. A new flag would make such a prefix ambiguous:
``hunt --f`` meant ``--findings`` before there were ``--faults`` and ``--format``.
"""

from __future__ import annotations

_FIRST = {  # 07ac9cd9
    "bench defects": "seeds budget save json",
    "check": "budget seed invariants with save no-save json",
    "conform raft": "json",
    "conform trace": "check-quorum max-inflight states json",
    "defects": "json",
    "feasible": "timeout json",
    "hunt": "world layer budget seed defect invariant findings invariants with save"
    " no-save json tour",
    "invariants": "json world invariants with",
    "replay": "step rebase json invariants with",
    "show": "output invariants with",
    "shrink": "json invariants with",
    "models": "json",
}
_SECOND = {  # c07ea808
    "bench defects": "seeds seed by clean keep invariants with budget save no-shrink json",
    "bench mutants": "files sample seconds seed by recordings tests keep until-noticed json",
    "check": "budget seed invariants with save no-save faults wishes warm-up format "
    "json linters strict accept",
    "conform apiserver": "scorecard http release differences json record theme etcd cases "
    "baseline sequences seed",
    "conform cluster": "differences json record script only theme stories rounds seed",
    "conform controllers": "differences json",
    "conform etcd": "requests seed etcd no-tours record recorded json",
    "conform kubelet": "story differences json record",
    "conform raft": "json",
    "conform scenes": "only record json",
    "conform scheduler": "differences json",
    "conform trace": "check-quorum max-inflight states pass-over-unknown json",
    "defects": "json invariants with",
    "explore": "defect invariant depth budget after without only also liveness "
    "depth-first symmetry spot-checks confluence exact plain workers spill "
    "checkpoint invariants with save no-save json",
    "feasible": "lose drain rollout preempt not-ready timeout json",
    "hunt": "world layer budget seed operator without defect invariant plain "
    "findings jobs dask samples corpus driver invariants with save no-save "
    "json tour",
    "invariants": "json world invariants with",
    "linearizable": "steps witness report watch-cache json",
    "live": "seconds seed faults clients etcd save no-save local-reads slow-applies history json",
    "replay": "step rebase json operator invariants with",
    "serve": "time world port faults fault without again record invariants with save no-save",
    "show": "output invariants with",
    "shrink": "json invariants with",
    "whatif": "filename selector wave surge like namespace replicas force "
    "scheduler-config timeout plan-only steps json invariants with save "
    "no-save",
    "models": "json invariants with",
}


def released_flag(command: str, prefix: str) -> str | None:
    """Return the flag that ``prefix`` abbreviated in an earlier release of ``command``, if any."""
    for release in (_SECOND, _FIRST):
        flags = (f"--{name}" for name in ("help", *release.get(command, "").split()))
        matches = [flag for flag in flags if flag.startswith(prefix)]
        if len(matches) == 1:
            return matches[0]
    return None
