# deadlines.py
from hypothesis.stateful import invariant

from wavetank import always
from wavetank.stateful import KubeMachine, within_seconds


@always("kube", within_seconds=90)
def three_pods_serve_again(cluster):
    assert len(cluster.serving_pods("web")) >= 3, "fewer than three pods serve"


class Web(KubeMachine):
    @invariant()
    @within_seconds(90)
    def web_answers(self):
        assert self.state.serving_pods("web")
