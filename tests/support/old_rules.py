"""The defaults with which a machine replays the trace of an earlier format."""

from attrs import evolve

from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.present_rules import with_switches
from wavetank.report.viewer.session import empty_trace
from wavetank.stateful.options.trace_defaults import defaults_of_trace


def defaults_of_format(version):
    config = evolve(
        with_switches(KubeConfig(), frozenset()),
        default_cluster=version >= 8,
        fails_interrupted_runs=version >= 9,
        reads_annotations=version >= 9,
        crashes_stand_ins=version >= 10,
        precise_outages=version >= 11,
    )
    return defaults_of_trace(empty_trace("kube", config, None, []))
