"""Internal names of ``check`` in release 0.5.0, before each cell of its table became a search."""

import pytest

from tests.checks.small_inputs import as_text, workload
from tests.compat.test_former_internals import former
from wavetank.manifests.read import read_manifests_text

pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning")


@pytest.mark.parametrize(
    ("reference", "value"),
    [
        ("checks.rules.rollout_traffic:HEALTH_CHECK_SLEEP", 35),
        ("checks.rules.rollout_traffic:HEALTH_CHECK_GRACE", 60),
        ("engine.question_runs:DETECTION_SECONDS", 60),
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
