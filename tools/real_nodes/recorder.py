"""Play scenarios on the real cluster, with the stub in place of every image.

Scenarios that do the same to the nodes run together, each in its own namespace. One client pod
sends requests to all their Services, and logs the outcomes and what the containers report to it.
"""

from __future__ import annotations

import itertools
import os
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial

from tools.real_nodes.api import Api, ApiError, Change, collection_path
from tools.real_nodes.cluster import WORKLOAD_LABEL, Cluster
from tools.real_nodes.image import STUB_IMAGE
from tools.real_nodes.observations import ClientLog, real_timeline
from tools.real_nodes.processes import wait_for
from tools.real_nodes.scenario import CLIENT_NODE, NAME, WORKLOAD_VERBS, Json, Scenario

REQUEST_PERIOD_MS = 50
MAX_BATCH_SIZE = 7

STAGGER_SECONDS = 4
"""Separates the starts of a batch's scenarios, so that they compete less for the CPU."""

SETTLE_SECONDS = 5
"""Lets the last endpoint reach kube-proxy before second 0."""

MAX_DELAY_SECONDS = 1.5
"""If a step or a response of the API server is later than this, the computer is overloaded, and the
batch has not followed its scenarios. It is played again, before anything is compared."""

MAX_ATTEMPTS = 3

_WATCHED = ("/api/v1/pods", "/api/v1/nodes", "/apis/discovery.k8s.io/v1/endpointslices")
_namespace_numbers = itertools.count()


class Overloaded(Exception):
    """A step or a response was more than ``MAX_DELAY_SECONDS`` late."""


def record(cluster: Cluster, scenarios: Sequence[Scenario]) -> Iterator[Json]:
    """Yield a recording of each scenario that can be played, and print why another cannot."""
    changes: list[Change] = []
    for path in _WATCHED:
        cluster.api.watch(path, changes)
    for batch in batches_of(scenarios):
        for _ in range(MAX_ATTEMPTS):
            cluster.restore()
            changes.clear()
            try:
                yield from _record_batch(cluster, batch, changes)
                break
            except Overloaded as error:
                print(f"{', '.join(each.name for each in batch)}: {error}", flush=True)
            finally:
                _delete_namespaces(cluster.api)


def batches_of(scenarios: Iterable[Scenario]) -> Iterator[list[Scenario]]:
    groups: dict[str, list[Scenario]] = {}
    for each in sorted(scenarios, key=lambda each: -each.seconds):
        groups.setdefault(repr(each.node_steps), []).append(each)
    for _, group in sorted(groups.items(), key=lambda item: bool(item[1][0].node_steps)):
        for start in range(0, len(group), MAX_BATCH_SIZE):
            yield group[start : start + MAX_BATCH_SIZE]


class Workload:
    """A scenario's objects in the cluster. Each of ``WORKLOAD_VERBS`` is a method."""

    def __init__(self, api: Api, scenario: Scenario) -> None:
        self.scenario, self.namespace = scenario, _create_namespace(api)
        self.client_address, self.zero = "", 0.0
        self._api, self._manifest = api, scenario.workload_manifest()
        self._path = f"{collection_path(self._manifest, self.namespace)}/{NAME}"
        service = self._create(scenario.service_manifest())["spec"]
        self.target = f"{service['clusterIP']}:{service['ports'][0]['port']}"

    def create(self) -> None:
        for each in self.scenario.others:
            self._create(each)
        spec = self._manifest["spec"] | {"template": self._template()}
        self._create(self._manifest | {"spec": spec})

    def is_ready(self) -> bool:
        obj = self._api.send("GET", self._path)
        status = obj["status"]
        wanted = obj["spec"].get("replicas", status.get("desiredNumberScheduled") or None)
        return bool(status.get("availableReplicas", status.get("numberAvailable", 0)) == wanted)

    def set_image(self, image: str) -> None:
        self._manifest["spec"]["template"]["spec"]["containers"][0]["image"] = image
        self._patch({"template": self._template()})

    def restart(self) -> None:
        self._patch({"template": {"metadata": {"annotations": {"restarted": str(time.time())}}}})

    def scale(self, replicas: int) -> None:
        self._patch({"replicas": replicas})

    def delete_pod(self, options: Json | None = None) -> None:
        path = f"/api/v1/namespaces/{self.namespace}/pods"
        order = "name" if self.scenario.kind == "StatefulSet" else "creationTimestamp"
        pods = [each["metadata"] for each in self._api.items(path)]
        first = min(pods, key=lambda meta: ("deletionTimestamp" in meta, meta[order]))
        self._api.send("DELETE", f"{path}/{first['name']}", options)

    def force_delete_pod(self) -> None:
        self.delete_pod({"gracePeriodSeconds": 0})

    def _create(self, obj: Json) -> Json:
        return self._api.send("POST", collection_path(obj, self.namespace), obj)

    def _patch(self, spec: Json) -> None:
        self._api.send("PATCH", self._path, {"spec": spec})

    def _template(self) -> Json:
        template = self._manifest["spec"]["template"]
        labels = template["metadata"]["labels"] | {WORKLOAD_LABEL: "true"}
        stubs = {
            key: [self._with_stub(each) for each in template["spec"].get(key, ())]
            for key in ("initContainers", "containers")
        }
        return {"metadata": {"labels": labels}, "spec": template["spec"] | stubs}

    def _with_stub(self, container: Json) -> Json:
        settings = self.scenario.behaviour_of(container["image"])
        settings |= {
            "port": settings.pop("ports")[0],
            "client": self.client_address,
            "name": f"$(STUB_POD)/{container['name']}",
            "image": container["image"],  # so that another image is another template
        }
        variables = [
            *container.get("env", ()),
            {"name": "STUB_POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.uid"}}},
            *({"name": f"STUB_{key.upper()}", "value": str(v)} for key, v in settings.items()),
        ]
        kept = {key: value for key, value in container.items() if key not in ("command", "args")}
        return kept | {"image": STUB_IMAGE, "imagePullPolicy": "Never", "env": variables}


def _record_batch(cluster: Cluster, batch: list[Scenario], changes: list[Change]) -> Iterator[Json]:
    api = cluster.api
    workloads = [Workload(api, each) for each in batch]
    client_path, client_address = _start_client(api, _create_namespace(api), workloads)
    for each in workloads:
        each.client_address = client_address
    started = _warm_up(workloads)
    _play(cluster, started)
    log = ClientLog.parse(api.read_text(f"{client_path}/log"))
    for each in started:
        scenario, sent = each.scenario, log.requests(each.target, each.zero, each.scenario.seconds)
        timeline = real_timeline(scenario, each.namespace, each.zero, list(changes), log, sent)
        failed = sum(bool(request.error) for request in sent)
        print(f"{scenario.name}: {failed} of {len(sent)} requests failed", flush=True)
        yield {
            "scenario": scenario.name,
            "digest": scenario.digest,
            "kubernetes": api.send("GET", "/version")["gitVersion"],
            "load": round(os.getloadavg()[0] / (os.cpu_count() or 1), 1),
            "requests": len(sent),
            "outages": timeline.outages,
            "histories": [[e.role, e.node, e.events] for e in timeline.histories],
        }


def _delete_namespaces(api: Api) -> None:
    for each in api.items(f"/api/v1/namespaces?labelSelector={WORKLOAD_LABEL}"):
        if each["status"]["phase"] == "Active":
            api.send("DELETE", f"/api/v1/namespaces/{each['metadata']['name']}")


def _create_namespace(api: Api) -> str:
    name = f"scenario-{next(_namespace_numbers)}"
    metadata = {"name": name, "labels": {WORKLOAD_LABEL: "true"}}
    api.send("POST", "/api/v1/namespaces", {"metadata": metadata})
    wait_for("a service account", lambda: api.items(f"/api/v1/namespaces/{name}/serviceaccounts"))
    return name


def _start_client(api: Api, namespace: str, workloads: list[Workload]) -> tuple[str, str]:
    """Return the path and the IP address of a new client pod."""
    arguments = ["client", str(REQUEST_PERIOD_MS), *(each.target for each in workloads)]
    container = {"name": "client", "image": STUB_IMAGE, "args": arguments}
    spec = {"nodeName": CLIENT_NODE, "containers": [container | {"imagePullPolicy": "Never"}]}
    pods = f"/api/v1/namespaces/{namespace}/pods"
    api.send("POST", pods, {"metadata": {"name": "client"}, "spec": spec})
    path = f"{pods}/client"
    return path, wait_for("the client", lambda: api.send("GET", path)["status"].get("podIP"))


def _warm_up(workloads: list[Workload]) -> list[Workload]:
    """Start the workloads that are not cold. Return all but those that failed to become ready."""
    warm = [each for each in workloads if not each.scenario.cold]
    created = [each for each in warm if _succeeds(each, each.create)]
    ready = [e for e in created if _succeeds(e, partial(wait_for, "ready pods", e.is_ready, 120))]
    # A pod without a readiness probe is ready before it listens.
    start_ups = [
        each.scenario.behaviour_of(container["image"]).get("opens_after", 0)
        for each in ready
        for container in each.scenario.containers
        if "readinessProbe" not in container
    ]
    time.sleep(SETTLE_SECONDS + max(start_ups, default=0))
    return [each for each in workloads if each.scenario.cold or each in ready]


def _succeeds(workload: Workload, action: Callable[[], object]) -> bool:
    try:
        action()
    except (ApiError, TimeoutError) as error:
        print(f"{workload.scenario.name}: not recorded: {error}", flush=True)
        return False
    return True


def _play(cluster: Cluster, workloads: list[Workload]) -> None:
    """Take all steps on time, and return when the last request has had its answer."""
    if not workloads:
        return
    start, node_steps = time.time(), workloads[0].scenario.node_steps
    schedule: list[tuple[float, Callable[[], object]]] = []
    for number, each in enumerate(workloads):
        each.zero = start + (0 if node_steps else number * STAGGER_SECONDS)
        if each.scenario.cold:
            schedule.append((each.zero, each.create))
        for second, verb, *arguments in each.scenario.steps:
            if verb in WORKLOAD_VERBS or number == 0:
                subject = each if verb in WORKLOAD_VERBS else cluster
                schedule.append((each.zero + second, partial(getattr(subject, verb), *arguments)))
    end = max(each.zero + each.scenario.seconds for each in workloads) + 2
    ping = partial(cluster.api.send, "GET", f"/api/v1/nodes/{CLIENT_NODE}")
    schedule += [(end - second, ping) for second in range(int(end - start))]
    for due, action in sorted(schedule, key=lambda entry: entry[0]):
        time.sleep(max(0, due - time.time()))
        action()
        if (delay := time.time() - due) > MAX_DELAY_SECONDS:
            raise Overloaded(f"not recorded: the computer is overloaded ({delay:.1f} s late)")
