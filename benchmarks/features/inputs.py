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
    "long-lease": Feature(long_lease),
    "api-client": Feature(api_client),
    "bit-flip": Feature(bit_flip, exit_code=1),
    "check": Feature(shop_manifests, command="wavetank check k8s/ --jobs 1 --no-patch"),
    "feasible": Feature(shop_with_nodes, command="wavetank feasible k8s/ --lose 1"),
    "serve": Feature(shop_manifests, command="wavetank serve k8s/ -- true"),
}
