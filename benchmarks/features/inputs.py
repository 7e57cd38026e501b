"""The inputs of the benchmark. Each function returns its files by path, for a size."""

import json
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

PYTEST = "pytest -q -p no:cacheprovider --hypothesis-seed 1 --tank-jobs 1 --tank-fix-seconds 0"

IMPORTS = """\
from hypothesis.stateful import invariant
from wavetank import ConfigMap, ControlPlaneConfig, Create, CustomKind, FrozenMap, ObjectMeta
from wavetank import add_controller, controller, evolve, is_deleting, owner_of
from wavetank.stateful import {names}
"""


def with_test(names, source, documents=()):
    """Return a test file whose machine, if it has one, is ``Machine``, and any manifests."""
    case = "\n\nTestMachine = Machine.TestCase\n" if "class Machine" in source else ""
    return {"test_it.py": IMPORTS.format(names=names) + source + case, **manifests(documents)}


def manifests(documents):
    text = "\n---\n".join(map(json.dumps, documents))
    return {"k8s/app.yaml": text} if text else {}


def document(api_version, kind, name, **fields):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **fields}


def shop(size, *, has_hook=True):
    """Yield the tutorial's Service ``web``, and ``size`` - 1 others."""
    for number in range(size):
        name = f"app{number}" if number else "web"
        labels = {"app": name}
        probe = {"tcpSocket": {"port": 8080}}
        container = {"name": name, "image": "shop:v1", "readinessProbe": probe}
        if has_hook:
            container["lifecycle"] = {"preStop": {"sleep": {"seconds": 5}}}
        template = {"metadata": {"labels": labels}, "spec": {"containers": [container]}}
        spec = {"replicas": 2, "selector": {"matchLabels": labels}, "template": template}
        yield document("v1", "Service", name, spec={"selector": labels, "ports": [{"port": 8080}]})
        yield document("apps/v1", "Deployment", name, spec=spec)


def plain_test(size):
    source = """
def test_a_release(tank_simulation):
    cluster = tank_simulation("k8s/", durations={"startup": 10, "endpoints": 2})
    cluster.claim(requests_succeed("*"))
    assert cluster.kubectl.set_image("web", "shop:v2")
    assert cluster.kubectl.rollout_status("web")
    cluster.run_for(300)
"""
    return with_test("requests_succeed", source, shop(size))


def rollout(size, *, is_correct):
    source = """
class Machine(KubeMachine):
    manifests = "k8s/"
    start_converged = True
    faults = {}
    user_operations = ["rollout"]

    no_request_fails = requests_succeed("web")
"""
    return with_test("KubeMachine, requests_succeed", source, shop(size, has_hook=is_correct))


def bit_flip(size):
    source = """
class Machine(KubeMachine):
    manifests = "k8s/"
    start_converged = True
    faults = {"flip_bit": 1}
    user_operations = []

    @invariant()
    def nodes_exist(self):
        assert self.state.nodes
"""
    return with_test("KubeMachine", source, shop(size))


def runbook(size, *, is_correct):
    source = f"""
class Machine(RunbookMachine):
    control_plane = ControlPlaneConfig(hosts=3)
    faults = {{"crash_host": 1}}

    writes_resume = writes_succeed(within=10)

    @procedure
    def replace_hosts(self):
        for number in range({min(size, 3)}):
            old, new = 3 - number, 4 + number
            if {not is_correct}:
                self.etcdctl.member_remove(old)
            self.hosts.add(f"cp{{new}}")
            self.hosts.wait_until_booted(f"cp{{new}}")
            self.etcdctl.member_add(learner=True, host=f"cp{{new}}")
            self.run_for(10)
            if not (self.etcdctl.member_promote(new) and self.etcdctl.member_remove(old)):
                return
"""
    return with_test("RunbookMachine, procedure, writes_succeed", source)


def api_client(size):
    source = f"""
class Machine(RunbookMachine):
    control_plane = ControlPlaneConfig(hosts=3)
    faults = {{"crash_host": 1}}

    @procedure
    def create_and_read(self):
        api = self.api_client()
        for number in range({size}):
            if api.create(f"map{{number}}"):
                self.run_for(5)
                assert api.get(f"map{{number}}").code != 404
"""
    return with_test("RunbookMachine, procedure", source)


ETCD_MACHINE = """
from wavetank.etcd import Compare, Put


class Machine(EtcdMachine):
    start_converged = True
    faults = {}
    built_in_rules = False
"""


def counter(size, *, is_correct):
    source = f"""
    def increment(self):
        etcd = self.etcd_client()
        while old := etcd.get("n"):
            checks = [Compare("n", "mod_revision", old.kvs[0].mod_revision)] if {is_correct} else []
            if etcd.txn(checks, [Put("n", str(int(old.kvs[0].value) + 1))]).succeeded:
                return

    @procedure
    def clients(self):
        self.etcd_client().put("n", "0")
        self.concurrently(*[self.increment] * {size + 1})
        assert self.etcd_client().get("n").kvs[0].value == "{size + 1}"
"""
    return with_test("EtcdMachine, procedure", ETCD_MACHINE + source)


def long_lease(size):
    source = f"""
    def register(self):
        etcd = self.etcd_client()
        etcd.put("worker", "up", etcd.lease_grant(ttl={86_400 * size}).id)

    @procedure
    def two_workers(self):
        self.concurrently(self.register, self.register)
"""
    return with_test("EtcdMachine, procedure", ETCD_MACHINE + source)


def client_library(size):
    source = f"""
from kubernetes import client


def add_one(api):
    while True:
        seen = api.read_namespaced_config_map("hits", "default")
        seen.data["n"] = str(int(seen.data["n"]) + 1)
        try:
            return api.replace_namespaced_config_map("hits", "default", seen)
        except client.ApiException as error:
            if error.status != 409:
                raise


class Machine(RunbookMachine):
    built_in_rules = False

    @procedure
    def hits(self):
        api = client.CoreV1Api(client.ApiClient(client.Configuration(host=self.api_url)))
        hits = {{"metadata": {{"name": "hits"}}, "data": {{"n": "0"}}}}
        api.create_namespaced_config_map("default", hits)
        self.concurrently(*[lambda: add_one(api)] * {size + 1})
        assert self.state.get("ConfigMap", "hits").data["n"] == "{size + 1}"
"""
    return with_test("RunbookMachine, procedure", source)


def library_with_fault(size):
    source = f"""
import time

from kubernetes import client


class Machine(RunbookMachine):
    faults = {{"crash_node": 1}}

    @procedure
    def heartbeats(self):
        api = client.CoreV1Api(client.ApiClient(client.Configuration(host=self.api_url)))
        api.create_namespaced_config_map("default", {{"metadata": {{"name": "beats"}}}})
        for number in map(str, range({5 * size})):
            api.patch_namespaced_config_map("beats", "default", {{"data": {{"n": number}}}})
            time.sleep(5)
            assert api.read_namespaced_config_map("beats", "default").data["n"] == number
"""
    return with_test("RunbookMachine, procedure", source)


def spread_web(replicas):
    """Yield the Deployment ``web``, whose pods cannot share a node."""
    labels = {"app": "web"}
    apart = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": labels}}
    affinity = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [apart]}}
    container = {"name": "web", "image": "web:1", "readinessProbe": {"tcpSocket": {"port": 8080}}}
    pod = {"affinity": affinity, "containers": [container]}
    template = {"metadata": {"labels": labels}, "spec": pod}
    spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
    yield document("apps/v1", "Deployment", "web", spec=spec)


def restart_pods(size, *, is_correct):
    """The bug: the script deletes a pod while only one other is ready."""
    replicas = size + 2
    source = f"""
import time

from kubernetes import client


def is_ready(pod):
    conditions = {{each.type: each.status for each in pod.status.conditions or ()}}
    return conditions.get("Ready") == "True" and not pod.metadata.deletion_timestamp


def ready_pods(api):
    pods = api.list_namespaced_pod("default", label_selector="app=web").items
    return [pod.metadata.name for pod in pods if is_ready(pod)]


class Machine(RunbookMachine):
    manifests = "k8s/"
    faults = {{"crash_node": 1}}

    @invariant()
    def one_pod_serves(self):
        assert self.state.serving_pods("web")

    @procedure
    def restart_pods(self):
        api = client.CoreV1Api(client.ApiClient(client.Configuration(host=self.api_url)))
        for name in ready_pods(api):
            deadline = time.monotonic() + 300
            while len(ready_pods(api)) < {replicas if is_correct else 2}:
                if time.monotonic() > deadline:
                    return
                time.sleep(2)
            try:
                api.delete_namespaced_pod(name, "default")
            except client.ApiException as error:
                if error.status != 404:
                    raise
"""
    return with_test("RunbookMachine, procedure", source, spread_web(replicas))


def kubectl_runbook(size, *, is_correct):
    """The bug: after a kill, the script leaves the node cordoned that it was draining."""
    replicas = size + 2
    source = f"""
class Machine(RunbookMachine):
    manifests = "k8s/"
    faults = {{"crash_node": 1}}
    drained = ()

    @invariant()
    def one_pod_serves(self):
        assert self.state.serving_pods("web")

    def wait_until_healthy(self):
        return self.run_until(lambda state: len(state.ready_pods("web")) == {replicas}, within=300)

    @procedure(restart_after=15)
    def empty_nodes(self):
        if self.drained and {is_correct}:
            self.kubectl.uncordon(self.drained[-1])
        if not self.wait_until_healthy():
            return
        nodes = [f"n{{number + 1}}" for number in range({size + 1})]
        for node in nodes:
            if node in self.drained:
                continue
            self.drained += (node,)
            self.kubectl.drain(node)
            self.run_for(10)
            is_healthy = self.wait_until_healthy()
            self.kubectl.uncordon(node)
            if not is_healthy:
                return
        assert not any(self.state.get("Node", node).spec.unschedulable for node in nodes)
"""
    return with_test("RunbookMachine, procedure", source, spread_web(replicas))


def two_pollers(size, *, is_correct):
    """The bug: a worker claims a job without the resourceVersion that it has read."""
    source = f"""
import time

from kubernetes import client

JOBS = [f"job{{number}}" for number in range({3 * size})]


def work(api, name, done):
    while True:
        queue = api.read_namespaced_config_map("queue", "default")
        waiting = [job for job, worker in queue.data.items() if not worker]
        if waiting:
            claim = {{"data": {{waiting[0]: name}}}}
            if {is_correct}:
                claim["metadata"] = {{"resourceVersion": queue.metadata.resource_version}}
            try:
                api.patch_namespaced_config_map("queue", "default", claim)
                done.append(waiting[0])
            except client.ApiException as error:
                if error.status != 409:
                    raise
        time.sleep(2)


class Machine(RunbookMachine):
    built_in_rules = False

    @procedure
    def two_workers(self):
        api = client.CoreV1Api(client.ApiClient(client.Configuration(host=self.api_url)))
        queue = {{"metadata": {{"name": "queue"}}, "data": dict.fromkeys(JOBS, "")}}
        api.create_namespaced_config_map("default", queue)
        done = []
        self.concurrently(lambda: work(api, "a", done), lambda: work(api, "b", done), stop_after=60)
        assert len(done) == len(set(done))
"""
    return with_test("RunbookMachine, procedure", source)


def etcd_library(size, *, is_correct):
    """The bug: a worker trusts the thread that refreshes its lock, and does not fence its write."""
    source = f"""
    def deposit(self):
        address = urlsplit(self.etcd_url)
        etcd = etcd3gw.client(host=address.hostname, port=address.port, timeout=3)
        lock = etcd.lock("account", ttl=10)
        while not try_to_acquire(lock):
            time.sleep(2)
        is_done = threading.Event()
        threading.Thread(target=keep_alive, args=(lock, is_done), daemon=True).start()
        balance = int(etcd.get("balance")[0])
        time.sleep(5)
        is_holder = {{"key": encode(lock.key), "target": "VALUE", "value": encode(lock.uuid)}}
        put = {{"request_put": {{"key": encode("balance"), "value": encode(str(balance + 10))}}}}
        checks = [is_holder] if {is_correct} else []
        reply = etcd.transaction({{"compare": checks, "success": [put]}})
        is_done.set()
        lock.release()
        return 10 if reply.get("succeeded") else 0

    @procedure
    def deposits(self):
        self.etcd_client().put("balance", "0")
        paid = self.concurrently(*[self.deposit] * {size + 1})
        assert int(self.etcd_client().get("balance").kvs[0].value) == sum(paid)
"""
    helpers = """
import base64
import threading
import time
from urllib.parse import urlsplit

import etcd3gw
from etcd3gw.exceptions import Etcd3Exception


def encode(text):
    return base64.b64encode(text.encode()).decode()


def try_to_acquire(lock):
    try:
        return lock.acquire()
    except Etcd3Exception:  # the new lease has already ended
        return False


def keep_alive(lock, is_done):
    while not is_done.wait(3):
        lock.refresh()

"""
    return with_test("EtcdMachine, procedure", helpers + ETCD_MACHINE + source)


def sites(size):
    replicas = {"type": "integer", "minimum": 1, "maximum": 9}
    spec = {"type": "object", "required": ["replicas"], "properties": {"replicas": replicas}}
    schema = {"type": "object", "required": ["spec"], "properties": {"spec": spec}}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    names = {"kind": "Site", "plural": "sites", "singular": "site"}
    kind = {"group": "example.com", "scope": "Namespaced", "names": names, "versions": [version]}
    yield document(
        "apiextensions.k8s.io/v1", "CustomResourceDefinition", "sites.example.com", spec=kind
    )
    for number in range(size):
        yield document("example.com/v1", "Site", f"site{number}", spec={"replicas": 2})


OWN_INVARIANT = """
    @invariant()
    def settings_have_owners(self):
        assert all(each.metadata.owner_references for each in self.state.objects(ConfigMap))
"""


def own_controller(size, *, is_correct, claims=""):
    source = f"""
SITE = CustomKind("example.com/v1", "Site")


def reconcile(view, key):
    site = view.get(SITE, key)
    if site is None or is_deleting(site):
        return None
    settings = FrozenMap({{"replicas": str(site.spec["replicas"])}})
    existing = view.get(ConfigMap, key)
    if existing is None:
        name, namespace = site.metadata.name, site.metadata.namespace
        metadata = ObjectMeta(name, namespace, owner_references=(owner_of(site),))
        yield Create(ConfigMap(metadata, settings))
    elif existing.data != settings and {is_correct}:
        yield view.update(evolve(existing, data=settings))
    return None


add_controller(controller("site-controller", SITE, reconcile, owns=(ConfigMap,)))


class Machine(KubeMachine):
    manifests = "k8s/"
{claims}"""
    return with_test("KubeMachine", source, sites(size))


def shop_manifests(size):
    return manifests(shop(size))


def shop_with_nodes(size):
    status = {"allocatable": {"cpu": "4", "memory": "16Gi", "pods": "110"}}
    nodes = [document("v1", "Node", f"n{number}", status=status) for number in range(3 * size)]
    return manifests([*nodes, *shop(10 * size)])


class Feature(NamedTuple):
    """The ``files`` of a size, the module and arguments to run on them, and the expected end."""

    files: Callable[[int], dict[str, str]]
    exit_code: int = 0
    command: str = PYTEST


def with_failing_twin(name, files):
    return {
        f"{name}-fails": Feature(partial(files, is_correct=False), exit_code=1),
        f"{name}-passes": Feature(partial(files, is_correct=True)),
    }


FEATURES = {
    "unrelated-test": Feature(lambda size: {"test_it.py": "def test_nothing():\n    pass\n"}),
    "plain-test": Feature(plain_test),
    **with_failing_twin("rollout", rollout),
    **with_failing_twin("runbook", runbook),
    **with_failing_twin("clients", counter),
    **with_failing_twin("controller", own_controller),
    "controller-with-invariant": Feature(
        partial(own_controller, is_correct=True, claims=OWN_INVARIANT)
    ),
    "client-library": Feature(client_library),
    "library-with-fault": Feature(library_with_fault),
    **with_failing_twin("restart-pods", restart_pods),
    **with_failing_twin("kubectl-runbook", kubectl_runbook),
    **with_failing_twin("two-pollers", two_pollers),
    **with_failing_twin("etcd-library", etcd_library),
    "long-lease": Feature(long_lease),
    "api-client": Feature(api_client),
    "bit-flip": Feature(bit_flip, exit_code=1),
    "check": Feature(shop_manifests, command="wavetank check k8s/ --jobs 1 --no-patch"),
    "feasible": Feature(shop_with_nodes, command="wavetank feasible k8s/ --lose 1"),
    "serve": Feature(shop_manifests, command="wavetank serve k8s/ -- true"),
}

SETS = {
    "slow-set": (
        "restart-pods-passes",
        "kubectl-runbook-passes",
        "two-pollers-passes",
        "etcd-library-passes",
        "library-with-fault",
    ),
}
