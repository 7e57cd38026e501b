"""A pod must be bound exactly when z3 says that it fits: ``pytest tests/test_scheduler.py``."""

from hypothesis.stateful import Bundle, consumes, precondition, rule

from wavetank import pod_fits, strategies
from wavetank.model.api.quantity import format_resource_quantity
from wavetank.stateful import KubeMachine


class Scheduler(KubeMachine):
    only_invariants = []  # z3 is the only judge
    take_steps = run_fair_round = let_time_pass = None  # only the two rules below
    default_examples = 10
    default_rules = 10

    @rule(target=Bundle("names"), pod=strategies.pending_pods())
    def create(self, pod):
        self.kubectl.apply(pod)
        self.schedule()
        return pod["metadata"]["name"]

    @precondition(lambda self: self.pending())
    @rule(name=consumes(Bundle("names")))
    def delete(self, name):
        self.kubectl.delete(f"pod/{name}")
        self.schedule()

    def pending(self):
        return {pod.metadata.name for pod in self.state.objects("Pod") if not pod.spec.node_name}

    def schedule(self):
        while (waiting := self.pending()) and self.run_until(lambda: self.pending() != waiting, 11):
            for name in waiting - self.pending():
                pod = self.state.get("Pod", name)
                verdict = f"z3: {name} does not fit on {pod.spec.node_name}"
                assert pod_fits(self.state, pod), self.with_nodes(verdict)
        fitting = [name for name in waiting if pod_fits(self.state, self.state.get("Pod", name))]
        assert not fitting, self.with_nodes(f"z3: {min(fitting)} fits, but stays Pending")

    def with_nodes(self, verdict):
        return "\n".join([verdict, *map(describe, self.state.objects("Node"))])


def describe(node):
    facts = ["cordoned"] if node.spec.unschedulable else []
    facts += [f"taint {each.key}={each.value}:{each.effect}" for each in node.spec.taints]
    for name, amount in node.status.allocatable.items():
        facts.append(f"{name} {format_resource_quantity(name, amount)}")
    facts += [f"{key}={value}" for key, value in node.metadata.labels.items()]
    return f"node {node.metadata.name}: {', '.join(facts)}"


class ScoresAndPreemption(KubeMachine):
    only_invariants = ["scheduler"]  # the built-in ones, on a hunt's scenarios
    hunt_steps = 2500
    default_rules = 3
    default_examples = 2


for topic in ("requests", "taints", "selectors", "affinities", "spreads", "ports"):
    machine = type(topic.title(), (Scheduler,), {"clusters": strategies.empty_clusters(topic)})
    globals()[f"TestZ3{topic.title()}"] = machine.TestCase
TestScoresAndPreemption = ScoresAndPreemption.TestCase
