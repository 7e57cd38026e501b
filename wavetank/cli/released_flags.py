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
_THIRD = {  # 3644b9e3, without the hidden spellings, over which these took precedence
    "bench defects": "seeds seed driver timeout steps clean keep save no-hints no-shrink with "
    "format quiet verbose",
    "bench mutants": "files sample timeout seed by recordings tests keep until-detected format "
    "quiet verbose",
    "check": "namespace from apply-with steps timeout jobs seed with format save no-save "
    "save-all html start-converged faults user-operations max-user-operations linters fail-on "
    "strict config accept feature-gates quiet verbose",
    "completion": "quiet verbose",
    "conform apiserver": "differences format scorecard http release record theme etcd cases "
    "baseline sequences seed quiet verbose",
    "conform cluster": "differences format record script only theme scenarios rounds seed quiet "
    "verbose",
    "conform controllers": "differences format quiet verbose",
    "conform etcd": "differences format requests seed etcd no-scripted record recorded quiet "
    "verbose",
    "conform fresh": "bin seed suite output sequences scenarios rounds decisions format quiet "
    "verbose",
    "conform kubelet": "differences format scenario record quiet verbose",
    "conform raft": "differences format quiet verbose",
    "conform scenes": "differences format only record quiet verbose",
    "conform scheduler": "differences format record decisions seed quiet verbose",
    "conform trace": "differences format check-quorum conf-change-validation max-inflight states "
    "skip-unknown quiet verbose",
    "defects": "model with format quiet verbose",
    "explore": "model defect invariant refine with timeout states depth delays delay-seconds "
    "after save no-save format start-converged faults user-operations max-user-operations without "
    "only also liveness depth-first symmetry spot-checks confluence exact plain jobs spill "
    "checkpoint quiet verbose",
    "feasible": "lose drain rollout preempt not-ready timeout format namespace feature-gates "
    "quiet verbose",
    "help": "quiet verbose",
    "hunt": "model defect invariant refine with timeout steps seed operator script tour save "
    "no-save format html start-converged faults user-operations max-user-operations jobs dask "
    "findings samples no-hints coverage plain variant corpus driver patience runs controllers "
    "namespace feature-gates quiet verbose",
    "invariants": "model component with format quiet verbose",
    "linearizable": "steps timeout verdicts-only explain witness watch-cache output format quiet "
    "verbose",
    "live": "timeout seed faults clients etcd save no-save local-reads slow-applies history "
    "scenario format quiet verbose",
    "models": "with format quiet verbose",
    "prove": "defect with timeout seed format quiet verbose",
    "replay": "step rebase operator patience format with quiet verbose",
    "serve": "model time port controllers feature-gates disable-admission-plugins envtest tls "
    "service-account service-account-dir webhook-service faults seed fault record again with save "
    "no-save namespace quiet verbose",
    "show": "format output interactive port model defect save no-save start-converged faults "
    "user-operations max-user-operations with namespace feature-gates quiet verbose",
    "shrink": "format with quiet verbose",
    "whatif": "filename selector wave surge like namespace replicas force scheduler-config "
    "timeout plan-only format with save no-save feature-gates quiet verbose",
}
_ADDED_IN_FOURTH = {  # caa8cdb3
    "check": "exclude values variable source download skip-remote enable-plugins base summary",
    "confirm": "real components repeats format with quiet verbose",
    "conform validation": "differences format record etcd rounds seed quiet verbose",
    "hunt": "show-fault-free real components from deployment strict-rbac idle",
    "install-kubernetes": "into quiet verbose",
    "replay": "from",
    "serve": "as-is allow-host fault-client",
}
_FOURTH = {name: f"{_THIRD.get(name, '')} {added}" for name, added in _ADDED_IN_FOURTH.items()}
_ADDED_IN_FIFTH = {  # 30674355
    "check": "no-timelines write-accepted",
    "explore": "no-tables",
    "hunt": "config accept write-accepted",
    "show": "get step",
}
_FIFTH = {name: f"{(_THIRD | _FOURTH)[name]} {added}" for name, added in _ADDED_IN_FIFTH.items()}
_ADDED_IN_SIXTH = {  # 383a31e5
    "check": "no-questions write-test",
    "hunt": "values",
    "serve": "shutdown-seconds",
}
_SIXTH = {name: f"{(_FOURTH | _FIFTH)[name]} {added}" for name, added in _ADDED_IN_SIXTH.items()}
_SEVENTH = {"check": f"{_SIXTH['check']} no-patch"}  # 4861262d
_NINTH = {"check": f"{_SEVENTH['check']} quick"}  # a61295ca
_UP_TO_NINTH = _THIRD | _FOURTH | _FIFTH | _SIXTH | _NINTH
_ELEVENTH = {  # 0.10.0
    name: f"{_UP_TO_NINTH[name]} kube-version api-versions"
    for name in ("check", "feasible", "hunt", "serve", "show", "whatif")
}


def released_flag(command: str, prefix: str) -> str | None:
    """Return the flag that ``prefix`` abbreviated in an earlier release of ``command``, if any."""
    # Later releases kept the meanings of earlier ones.
    for release in (_SECOND, _FIRST, _THIRD, _FOURTH, _FIFTH, _SIXTH, _SEVENTH, _NINTH, _ELEVENTH):
        flags = (f"--{name}" for name in ("help", *release.get(command, "").split()))
        matches = [flag for flag in flags if flag.startswith(prefix)]
        if len(matches) == 1:
            return matches[0]
    return None
