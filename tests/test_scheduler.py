"""A pod must be bound exactly when z3 says that it fits: ``pytest tests/test_scheduler.py``."""

from hypothesis.stateful import Bundle, consumes, precondition, rule

from wavetank import pod_fits, strategies
from wavetank.model.api.quantity import format_resource_quantity
from wavetank.model.api.selectors import matches
from wavetank.stateful import KubeMachine


class Scheduler(KubeMachine):
    only_invariants = []  # z3 is the only judge
    built_in_rules = False  # Hypothesis draws only the two rules below
    default_examples = default_rules = 10

    @rule(target=Bundle("names"), pod=strategies.pending_pods())
    def create(self, pod):
        self.kubectl.apply(pod)
        self.schedule()
        return pod["metadata"]["name"]

    @precondition(lambda self: self.pending())
    @rule(name=consumes(Bundle("names")))
    def delete(self, name):
        self.kubectl.delete(f"pod/{name}")
        self.schedule(after_deletion=True)

    def pending(self):
        return {pod.metadata.name for pod in self.state.objects("Pod") if not pod.spec.node_name}

    def schedule(self, wait=11, *, after_deletion=False):
        while (names := self.pending()) and self.run_until(lambda: self.pending() != names, wait):
            bound = [self.state.get("Pod", name) for name in names - self.pending()]
            bound.sort(key=lambda pod: int(pod.metadata.resource_version))
            for index, pod in enumerate(bound):  # each is judged without those that came later
                why = f"{pod.metadata.name} does not fit on {pod.spec.node_name}"
                assert pod_fits(self.state, pod, without=bound[index + 1 :]), self.z3_says(why)
        fitting = [name for name in names if pod_fits(self.state, self.state.get("Pod", name))]
        stuck = [name for name in fitting if not (after_deletion and self.has_lost_peers(name))]
        assert not stuck, self.z3_says(f"{min(stuck)} fits, but stays Pending")
        if fitting:  # Kubernetes does not requeue a pod when the last one that attracts it leaves
            self.schedule(wait=330)

    def has_lost_peers(self, name):
        affinity = self.state.get("Pod", name).spec.affinity
        bound = [pod.metadata.labels for pod in self.state.objects("Pod") if pod.spec.node_name]
        terms = affinity.pod if affinity else ()
        return terms and not any(all(matches(t.label_selector, e) for t in terms) for e in bound)

    def z3_says(self, verdict):
        return "\n".join([f"z3: {verdict}", *map(describe, self.state.objects("Node"))])


def describe(node):
    facts = ["cordoned"] if node.spec.unschedulable else []
    facts += [f"taint {each.key}={each.value}:{each.effect}" for each in node.spec.taints]
    facts += [f"{k} {format_resource_quantity(k, v)}" for k, v in node.status.allocatable.items()]
    facts += [f"{key}={value}" for key, value in node.metadata.labels.items()]
    return f"node {node.metadata.name}: {', '.join(facts)}"


class Requests(Scheduler):
    clusters = strategies.empty_clusters("requests")


class Taints(Scheduler):
    clusters = strategies.empty_clusters("taints")


class Selectors(Scheduler):
    clusters = strategies.empty_clusters("selectors")


class Affinities(Scheduler):
    clusters = strategies.empty_clusters("affinities")


class Spreads(Scheduler):
    clusters = strategies.empty_clusters("spreads")


class Ports(Scheduler):
    clusters = strategies.empty_clusters("ports")


class ScoresAndPreemption(KubeMachine):
    only_invariants = ["scheduler"]  # the built-in ones, on a hunt's scenarios
    hunt_steps = 2500
    default_rules = 3
    default_examples = 2


TestZ3Requests, TestZ3Taints = Requests.TestCase, Taints.TestCase
TestZ3Selectors, TestZ3Affinities = Selectors.TestCase, Affinities.TestCase
TestZ3Spreads, TestZ3Ports = Spreads.TestCase, Ports.TestCase
TestScoresAndPreemption = ScoresAndPreemption.TestCase
