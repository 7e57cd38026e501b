# test_sets.py
from hypothesis import settings
from hypothesis.stateful import invariant

from wavetank import Pod, strategies
from wavetank.stateful import KubeMachine


class Sets(KubeMachine):
    clusters = strategies.clusters(
        workloads=strategies.workloads("StatefulSet"), nodes=strategies.nodes(max_count=2)
    )

    @invariant()
    def pods_have_containers(self):
        assert all(pod.spec.containers for pod in self.state.objects(Pod))


TestSets = Sets.TestCase
TestSets.settings = settings(TestSets.settings, max_examples=3, derandomize=True)
