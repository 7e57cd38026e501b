"""Small clusters, and a way to run them with a fault planted in the model's source."""

from attrs import evolve

from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.api.daemon_set import DaemonSet, DaemonSetSpec
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.stateful_set import StatefulSet, StatefulSetSpec
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment

WEB = web_deployment(1)
SERVICE = KubeConfig().objects[1]
_PODS = {"selector": WEB.spec.selector, "template": WEB.spec.template}
STATEFUL_SET = StatefulSet(ObjectMeta("db"), StatefulSetSpec(replicas=1, **_PODS))
DAEMON_SET = DaemonSet(ObjectMeta("agent"), DaemonSetSpec(**_PODS))

ROUND = "one fair round"


def with_spec(obj, **changes):
    return evolve(obj, spec=evolve(obj.spec, **changes))


def cluster(*objects, **settings):
    return KubeConfig(nodes=(example_node("n1", "zone-a"),), objects=objects, **settings)


def edit(module, function, old, new):
    package = (
        "wavetank.model"
        if "kubelet" in module or "client" in module
        else "wavetank.model.controllers"
    )
    return SourceEdit(f"{package}.{module}", function, old, new)


def play(name, config, script, model=KUBE):
    """Return the first evidence against the invariant, or "". Only a round may be disabled."""
    run = Run(model, config, Checker.of(model, [lookup_invariant(KUBE, name)]))
    for step in script:
        if run.findings:
            break
        if step == ROUND:
            run.follow(model.recovery(run.state))
        else:
            run.step(step)
    return run.findings[0].evidence[0] if run.findings else ""


def assert_detected(name, config, script, edits, expected):
    assert play(name, config, script) == ""
    with apply_edits(edits):
        assert expected in play(name, config, script)
