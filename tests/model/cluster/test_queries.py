"""Queries on the cluster, through a control plane, a full state and a controller's view."""

from functools import cache

import pytest
from attrs import evolve

from wavetank import (
    ETCD,
    FULL,
    KUBE,
    RAFT,
    ConfigMap,
    CrashMember,
    CrashProcess,
    CustomKind,
    CustomResource,
    Deployment,
    EndpointSlice,
    EtcdConfig,
    FrozenMap,
    FullConfig,
    Job,
    JobSpec,
    KubeConfig,
    LabelSelector,
    Node,
    ObjectMeta,
    Pod,
    QueryError,
    RaftConfig,
    ReplicaSet,
    Role,
    RollOut,
    Service,
    View,
    controller,
    decode_object,
    key_of,
    owner_of,
)
from wavetank.model.api.kind_table import KIND_TABLE
from wavetank.model.api.kinds import store_key_of
from wavetank.model.apiserver.watch_cache import CachedObject
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.assembled.kube import kube_model
from wavetank.model.client.index import InformerCache
from wavetank.model.cluster.cluster import CLIENTS_PROCESS
from wavetank.model.cluster.config import batch_job, example_node, web_deployment

WEBSITE = CustomKind("example.com/v1", "Website")
DEFINITION = decode_object(
    {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": "websites.example.com"},
        "spec": {
            "group": "example.com",
            "scope": "Namespaced",
            "names": {"kind": "Website", "plural": "websites"},
            "versions": [
                {
                    "name": "v1",
                    "served": True,
                    "storage": True,
                    "schema": {"openAPIV3Schema": {"type": "object"}},
                }
            ],
        },
    }
)


def run_fair_rounds(model, state, count):
    for _ in range(count):
        state = run_fair_round(model, state)
    return state


@cache
def converged_cluster():
    return KUBE.start(KubeConfig(warm_up=6, spare_nodes=(example_node("n4", "zone-a"),)))


def with_objects(plane, *objects):
    for obj in objects:
        plane = evolve(plane, store=plane.store.put(store_key_of(obj), obj))
    return plane


def without_object(plane, obj):
    return evolve(plane, store=plane.store.delete(store_key_of(obj)))


def with_metadata(obj, **metadata):
    return evolve(obj, metadata=evolve(obj.metadata, **metadata))


def view_of(plane, *kinds):
    caches = [
        InformerCache.of(
            FrozenMap({key_of(obj): CachedObject(obj, 1) for obj in plane.objects(kind)})
        )
        for kind in kinds
    ]
    return View(kinds, tuple(caches))


def names(objects):
    return [obj.metadata.name for obj in objects]


@pytest.fixture(params=["plane", "full", "view"])
def cluster(request):
    if request.param == "view":
        kinds = ("Pod", "Node", "Deployment", "ReplicaSet", "Service", "EndpointSlice")
        return view_of(converged_cluster(), *kinds)
    if request.param == "full":
        return evolve(FULL.start(FullConfig()), plane=converged_cluster())
    return converged_cluster()


def test_objects_by_kind_namespace_labels_and_owner(cluster):
    pods = cluster.objects(Pod)
    assert len(pods) == 3
    assert pods == cluster.objects("Pod") == cluster.objects("pod")
    assert pods == cluster.objects(Pod, "default", labels={"app": "web"})
    assert pods == cluster.objects(Pod, labels=LabelSelector(FrozenMap({"app": "web"})))
    assert cluster.objects(Pod, labels={"app": "db"}) == ()
    assert cluster.objects(Pod, namespace="kube-system") == ()
    (replica_set,) = cluster.objects(ReplicaSet, owner=cluster.get(Deployment, "default/web"))
    assert cluster.objects(Pod, owner=replica_set) == pods
    assert cluster.objects(ReplicaSet, owner=web_deployment()) == (replica_set,)
    assert cluster.objects(Pod, owner=with_metadata(replica_set, uid="other")) == ()


def test_get_by_key_or_namespace(cluster):
    (web,) = cluster.objects(Deployment)
    assert cluster.get(Deployment, "default/web") is web
    assert cluster.get("Deployment", "web", namespace="default") is web
    assert cluster.get(Deployment, "web", namespace="other") is None
    assert cluster.get(Node, "n1").metadata.name == "n1"
    assert cluster.get(Node, "n9") is None


def test_pods_and_endpoints(cluster):
    pods, web = cluster.objects(Pod), cluster.get(Deployment, "default/web")
    for workload in (web, "web", "default/web", cluster.objects(ReplicaSet)[0]):
        assert cluster.pods_of(workload) == cluster.ready_pods(workload) == pods
    for service in ("web", cluster.get(Service, "default/web")):
        assert [each.pod for each in cluster.ready_endpoints(service)] == names(pods)
    for node in cluster.objects(Node):
        on_it = tuple(pod for pod in pods if pod.spec.node_name == node.metadata.name)
        assert cluster.pods_on_node(node) == cluster.pods_on_node(node.metadata.name) == on_it
    assert sum(len(cluster.pods_on_node(node)) for node in ("n1", "n2", "n3")) == 3


@pytest.mark.parametrize(
    ("query", "message"),
    [
        (lambda c: c.objects("Pods"), "'Pods'; did you mean 'Pod'\\?"),
        (lambda c: c.objects("deployments"), "did you mean 'Deployment'\\?"),
        (lambda c: c.objects("deploy.apps"), "did you mean 'Deployment'\\?"),
        (lambda c: c.get("svc", "default/web"), "did you mean 'Service'\\?"),
        (lambda c: c.objects("Deploymnet"), "did you mean 'Deployment'"),
        (lambda c: c.objects("Nonsense"), "Nonsense"),
        (lambda c: c.objects(WEBSITE), "Website.example.com"),
        (lambda c: c.objects(CustomResource), "use CustomKind"),
        (lambda c: c.objects(Role), "Raft node; the RBAC kind is RbacRole"),
        (lambda c: c.objects(Node, "default"), "Node is cluster-scoped"),
        (lambda c: c.objects(Pod, labels="app=web"), "labels: expected strings such as"),
        (lambda c: c.objects(Pod, labels={"shard": 1}), "labels: expected strings such as"),
        (lambda c: c.objects(Pod, owner="web"), "expected owner= to be an object"),
        (lambda c: c.objects(Pod, owner=c.objects(Deployment)[0]), "use pods_of"),
        (lambda c: c.pods_of(None), "expected a workload or its name, found None"),
        (lambda c: c.pods_of(Deployment), "found the class Deployment"),
        (lambda c: c.ready_pods(c.objects(Service)[0]), "use endpoints"),
        (lambda c: c.endpoints(c.objects(Deployment)[0]), "expected a Service"),
        (lambda c: c.get(Pod, "a/web", namespace="b"), "give it only once"),
    ],
)
def test_a_malformed_query_raises(cluster, query, message):
    with pytest.raises(QueryError, match=message):
        query(cluster)


@pytest.mark.parametrize(
    ("query", "message"),
    [
        (lambda c: c.ready_pods("wbe"), "no workload 'wbe' .* did you mean 'web'"),
        (lambda c: c.pods_of("web", "shop"), "no workload 'shop/web'"),
        (lambda c: c.pods_of("web", kind=Job), "no Job 'web' .*; there is none"),
        (lambda c: c.ready_endpoints("database"), "no Service 'database' .* choose from: web"),
        (lambda c: c.pods_on_node("node-1"), "no Node 'node-1'"),
        (lambda c: c.objects(Pod, "defualt"), "unknown namespace .* did you mean 'default'"),
        (lambda c: c.controller_leader("schedular"), "did you mean 'scheduler'"),
        (lambda c: c.object("Pods", "default/web"), "did you mean 'Pod'"),
    ],
)
def test_a_name_that_never_existed_raises(query, message):
    with pytest.raises(QueryError, match=message):
        query(converged_cluster())


def test_a_deleted_or_future_object_gives_an_empty_result():
    plane = converged_cluster()
    assert without_object(plane, plane.get(Deployment, "web")).ready_pods("web") == ()
    assert without_object(plane, plane.get(Service, "web")).endpoints("web") == ()
    assert plane.pods_on_node("n4") == ()
    later = with_metadata(web_deployment(), name="api", namespace="shop")
    plane = evolve(plane, config=evolve(plane.config, edits=(later,)))
    assert plane.pods_of("api") == plane.objects(Pod, "shop") == ()


def test_a_view_may_lack_an_object_but_not_an_informer():
    view = view_of(converged_cluster(), "Deployment", "ReplicaSet", "Pod")
    assert view.pods_of("api") == view.pods_on_node("n9") == view.objects(Pod, "shop") == ()
    assert view.get(Deployment, "web") is None
    with pytest.raises(QueryError, match="no informer for ReplicaSet"):
        view_of(converged_cluster(), "Deployment", "Pod").pods_of("web")


def test_a_name_without_a_namespace():
    plane = converged_cluster()
    web = plane.get(Deployment, "web")
    first, second = (with_metadata(web, name="api", namespace=each, uid=each) for each in "ab")
    assert with_objects(plane, first).get(Deployment, "api") == first
    with pytest.raises(QueryError, match="Deployment a/api and Deployment b/api; add namespace="):
        with_objects(plane, first, second).pods_of("api")
    twin = with_metadata(web, namespace="a", uid="a")
    assert with_objects(plane, twin).get(Deployment, "web") is web
    assert without_object(with_objects(plane, twin), web).get(Deployment, "web") is None
    both = with_objects(plane, with_metadata(batch_job(JobSpec(), "web"), uid="job"))
    with pytest.raises(QueryError, match="add kind="):
        both.pods_of("web")
    assert len(both.pods_of("web", kind=Deployment)) == 3


def test_a_stuck_rollout_has_pods_that_are_not_ready():
    plane = run_fair_rounds(
        KUBE, KUBE.step(converged_cluster(), RollOut("default/web", "web:bad")).state, 4
    )
    assert len(plane.objects(ReplicaSet)) == 2
    assert (len(plane.pods_of("web")), len(plane.ready_pods("web"))) == (4, 3)
    assert (len(plane.endpoints("web")), len(plane.ready_endpoints("web"))) == (4, 3)


def test_a_terminating_pod_is_not_ready():
    plane = with_objects(
        converged_cluster(),
        with_metadata(converged_cluster().objects(Pod)[0], deletion_timestamp=99),
    )
    assert (len(plane.pods_of("web")), len(plane.ready_pods("web"))) == (3, 2)


def test_a_pod_in_two_slices_is_one_endpoint():
    plane = with_objects(
        converged_cluster(),
        with_metadata(converged_cluster().objects(EndpointSlice)[0], name="web-v6"),
    )
    assert len(plane.ready_endpoints("web")) == 3


def test_the_pods_of_a_custom_resource():
    site = with_metadata(WEBSITE.new("docs"), uid="site")
    web = with_metadata(
        converged_cluster().get(Deployment, "web"), owner_references=(owner_of(site),)
    )
    plane = with_objects(converged_cluster(), site, web)
    assert plane.pods_of(site) == plane.pods_of("docs", kind=WEBSITE) == plane.objects(Pod)


def test_every_built_in_kind_by_class_and_name():
    for row in KIND_TABLE:
        assert converged_cluster().objects(row.cls) == converged_cluster().stored_objects(row.kind)
        assert converged_cluster().objects(row.kind) == converged_cluster().stored_objects(row.kind)


def reconcile(view, key):
    yield from ()


GADGET = CustomKind("example.com/v1", "Gadget")


@pytest.mark.parametrize(
    ("plane", "kind"),
    [
        (lambda: KUBE.start(KubeConfig(objects=(DEFINITION,))), WEBSITE),
        (lambda: with_objects(converged_cluster(), DEFINITION), WEBSITE),
        (lambda: KUBE.start(KubeConfig(edits=(WEBSITE.new("docs"),))), WEBSITE),
        (lambda: kube_model([controller("c", GADGET, reconcile)]).start(KubeConfig()), GADGET),
        (
            lambda: kube_model([controller(CLIENTS_PROCESS, Pod, reconcile)]).start(KubeConfig()),
            WEBSITE,
        ),
    ],
    ids=["configured definition", "stored definition", "edit", "watched", "external clients"],
)
def test_a_known_custom_kind_without_objects(plane, kind):
    plane = plane()
    assert plane.objects(kind) == plane.objects(kind.kind) == ()
    assert plane.get(kind, "docs") is None


@pytest.mark.parametrize(
    "name", ["Website", "websites", "Websites.example.com", "Website.exmple.com"]
)
def test_a_misspelled_custom_kind(name):
    plane = with_objects(
        converged_cluster(), DEFINITION, WEBSITE.new("docs"), ConfigMap(ObjectMeta("docs"))
    )
    with pytest.raises(QueryError, match=r"did you mean 'Website\.example\.com'"):
        plane.objects(name)


def test_the_raft_leader_is_the_one_with_the_highest_term():
    group = RAFT.start(RaftConfig())
    assert (group.leader(), group.leaders()) == (None, ())
    for member_id, term in ((1, 2), (2, 3)):
        member = group.members[member_id]
        node = evolve(member.memory.node, role=Role.LEADER, term=term)
        group = group.with_member(
            member_id, evolve(member, memory=evolve(member.memory, node=node))
        )
    assert (group.leader(), group.leaders()) == (2, (1, 2))
    group = RAFT.step(group, CrashMember(2)).state
    assert (group.leader(), group.leaders()) == (1, (1,))


@pytest.mark.parametrize(("model", "config"), [(ETCD, EtcdConfig()), (FULL, FullConfig())])
def test_the_etcd_leader(model, config):
    state = model.start(config)
    assert state.leader() is None
    for _ in range(40):
        if state.leader() is None:
            state = run_fair_round(model, state)
    group = getattr(state, "etcd", state).group
    assert group.running(state.leader()).role is Role.LEADER
    assert state.leaders() == (state.leader(),)


def test_the_leader_of_a_controller():
    name = "replicaset-controller"
    assert converged_cluster().controller_leader(name) == name
    assert KUBE.step(converged_cluster(), CrashProcess(name)).state.controller_leader(name) is None
    plane = KUBE.start(KubeConfig(controllers=(name,), controller_replicas=2))
    assert (plane.controller_leader(name), plane.controller_leaders(name)) == (None, ())
    plane = run_fair_rounds(KUBE, plane, 1)
    assert (plane.controller_leader(name), plane.controller_leaders(name)) == (name, (name,))
    rival = plane.processes[f"{name}#2"]
    rival = evolve(rival, candidacy=evolve(rival.candidacy, until=999))
    plane = evolve(plane, processes=plane.processes.set(rival.name, rival))
    assert plane.controller_leaders(name) == (name, rival.name)
    assert plane.controller_leader(name) == name
