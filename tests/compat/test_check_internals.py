"""Internal names of ``check`` in release 0.5.0, before each cell of its table became a search."""

import pytest

from tests.checks.small_inputs import as_text, workload
from tests.compat.test_former_internals import former
from wavetank import KubeConfig
from wavetank.engine.answers import Question
from wavetank.manifests.inventory.workloads import top_level_workloads
from wavetank.manifests.read import read_manifests_text
from wavetank.model.machines.behaviour import Durations

pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning")


@pytest.mark.parametrize(
    ("reference", "value"),
    [
        ("checks.rules.rollout_traffic:HEALTH_CHECK_SLEEP", 35),
        ("checks.rules.rollout_traffic:HEALTH_CHECK_GRACE", 60),
        ("engine.question_runs:DETECTION_SECONDS", 60),
        ("stateful.phases.assumptions:MIN_PAIRS", 50),
        ("stateful.phases.hypothesis_runs:SHARE_AFTER_TIMELINES", 0.2),
    ],
)
def test_constants_keep_their_values(reference, value):
    assert former(reference) == value


def test_install_order_takes_two_objects():
    hook = workload(name="hook")
    hook["metadata"]["annotations"] = {"helm.sh/hook": "pre-install"}
    first, second = read_manifests_text([("a.yaml", as_text([hook, workload()]))]).objects
    is_installed_before = former("checks.rules.install_order:is_installed_before")
    assert is_installed_before(first, second)
    assert not is_installed_before(second, first)


def test_the_times_of_containers_take_a_spec():
    (deployment,) = read_manifests_text([("a.yaml", as_text([workload()]))]).objects
    spec = deployment.spec.template.spec
    slow = Durations(startup=7, shutdown=9)
    module = "invariants.kube.oracle.container_times"
    (found,) = former(f"{module}:behaviours_of")(KubeConfig(), spec, spec.containers[0], (slow,))
    assert found.opens_after == 7
    assert former(f"{module}:seconds_to_stop")(KubeConfig(), spec, slow) == 9


@pytest.mark.slow
@pytest.mark.parametrize(
    ("question", "actions"),
    [
        (Question.ROLLOUT, ["RollOut"]),
        (Question.BAD_RELEASE, ["RollOut"]),
        (Question.DRAIN, ["Drain"]),
        (Question.NODE_LOSS, ["CrashNode"]),
        (Question.ZONE_LOSS, ["LoseZone"]),
        (Question.COLD_START, ["DeletePod", "DeletePod"]),
    ],
)
def test_each_question_has_its_timeline(question, actions, tank_simulation, tmp_path):
    text = as_text([workload(replicas=2)])
    (tmp_path / "web.yaml").write_text(text)
    plane = tank_simulation(tmp_path / "web.yaml").state
    disturbances_of = former("engine.question_runs:disturbances_of")
    (timeline,) = disturbances_of(
        question, plane, top_level_workloads(read_manifests_text([("web.yaml", text)]))
    )
    assert [type(each).__name__ for each in timeline] == actions
