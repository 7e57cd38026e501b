# racks.py
from wavetank import Action, CrashNode, add_rule, always, fault_rule, frozen

RACKS = {"a": ("n1", "n2"), "b": ("n3",)}


@frozen
class RackOutage(Action):
    rack: str

    def sentence(self):
        return f"rack {self.rack} loses power"


def outage(cluster, action):
    for node in RACKS[action.rack]:
        yield CrashNode(node)


add_rule("kube", fault_rule("rack_outage", RackOutage, outage, lambda cluster: (tuple(RACKS),)))


@always("kube")
def two_pods_serve(cluster):
    assert len(cluster.serving_pods("web")) >= 2
