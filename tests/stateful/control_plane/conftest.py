import pytest

from wavetank import ControlPlaneConfig
from wavetank.stateful import FullMachine


@pytest.fixture
def full(tank_simulation):
    """Start the whole stack. Keywords are those of ``ControlPlaneConfig``, with three hosts."""

    def start(*manifests, **topology):
        config = ControlPlaneConfig(**{"hosts": 3, **topology})
        return tank_simulation(["web.yaml", *manifests], machine=FullMachine, control_plane=config)

    return start
