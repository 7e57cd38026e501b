import pytest
import yaml


@pytest.fixture
def with_pod(tank_simulation, tmp_path):
    """Start a cluster with the pod ``p``. ``main`` and ``spec`` have its further fields."""

    def start(main=(), spec=(), **options):
        pod = {
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {"name": "p"},
            "spec": {
                "containers": [{"name": "main", "image": "app:v1", **dict(main)}],
                **dict(spec),
            },
        }
        path = tmp_path / "pod.yaml"
        path.write_text(yaml.safe_dump(pod))
        return tank_simulation(path, **options)

    return start
