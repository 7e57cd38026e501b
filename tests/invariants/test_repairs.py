"""Fair time lists the repairs again after each step that changes them."""

from random import Random

import pytest

from wavetank import ControlPlaneConfig, Restrictions
from wavetank.core.models import model_named
from wavetank.core.variants.control_plane import with_control_plane
from wavetank.invariants.deadlines.repairs import all_repairs, control_plane_of, may_change_repairs


def random_action(model, state, random):
    repairs = [each for each in all_repairs(model, state) if model.why_not(state, each) is None]
    if repairs and random.random() < 0.3:
        return random.choice(repairs)
    while True:
        if actions := list(random.choice(model.rules).enabled(state)):
            return random.choice(actions)


@pytest.mark.slow
@pytest.mark.parametrize(("name", "etcd"), [("kube", "external"), ("full", "stacked")])
def test_no_change_of_the_repairs_is_missed(name, etcd):
    model = model_named(name)
    config = with_control_plane(model.config(), ControlPlaneConfig(hosts=3, etcd=etcd))
    faults = {rule.fault: 3 for rule in model.rules if rule.fault}
    state = model.start(Restrictions(faults=faults).apply(model, config))
    random = Random(0)
    outcomes = set()
    for _ in range(400):
        for step, done in model.transitions(state, random_action(model, state, random)):
            has_changed = set(all_repairs(model, state)) != set(all_repairs(model, done.state))
            may_change = may_change_repairs(control_plane_of(state), control_plane_of(done.state))
            assert may_change or not has_changed, step
            outcomes.add((may_change, has_changed))
            state = done.state
    assert outcomes >= {(True, True), (False, False)}
