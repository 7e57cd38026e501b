"""A wrong argument in place of a name gets an error that says what is wrong with it."""

import pytest

from wavetank.core.errors import BadInput


@pytest.mark.slow
def test_wrong_arguments_are_named(tank_simulation):
    kubectl = tank_simulation(check_model=False).kubectl
    for arguments, message in (
        (("web", 60), "namespace: expected a name, found 60"),
        (("web", "shop"), "unknown workload 'web' in namespace 'shop'; choose from"),
        ((None,), "one workload, found None"),
        ((["web"],), "one workload, found"),
    ):
        with pytest.raises(BadInput, match=message):
            kubectl.rollout_status(*arguments)
    with pytest.raises(BadInput, match="one node, found None"):
        kubectl.cordon(None)
