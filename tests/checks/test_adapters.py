"""Custom kinds in ``check``: the built-in adapters, a user's adapter, and kinds without one."""

import pytest

from tests.checks.upgrade_inputs import node, obj, service, template, workload, write
from wavetank import check
from wavetank.checks.custom_resource_findings import rewrite_for_custom_resources
from wavetank.checks.locations import object_index
from wavetank.checks.rules.custom_kinds import check_full_surge
from wavetank.checks.runner import run_static_checks
from wavetank.core.errors import BadInput
from wavetank.engine.acceptance.finding_ids import Severity
from wavetank.manifests import adapters, read_manifests
from wavetank.manifests.adapters.translation import with_adapted_objects
from wavetank.manifests.inventory.configuration import build_kube_config

GROUP = "gateway.networking.k8s.io"
EDGE = {"namespace": "edge"}
CPU = {"type": "cpu", "metricType": "Utilization", "metadata": {"value": "60"}}
QUEUE = {"type": "rabbitmq", "metadata": {}}
BLUE_GREEN = {"blueGreen": {"activeService": "web"}}
BUDGET = obj(
    "PodDisruptionBudget",
    "web",
    "policy/v1",
    spec={"minAvailable": 2, "selector": {"matchLabels": {"app": "web"}}},
)


def rollout(strategy=None, **spec):
    return workload(kind="Rollout", strategy=strategy or {"canary": {}}, **spec)


def scaled_object(triggers=(CPU,), kind="Deployment", target="web", **spec):
    usual = {
        "scaleTargetRef": {"kind": kind, "name": target},
        "triggers": list(triggers),
        "minReplicaCount": 2,
    }
    return obj("ScaledObject", "auto", "keda.sh/v1alpha1", spec=usual | spec)


def autoscaler(kind="Deployment"):
    spec = {
        "scaleTargetRef": {"apiVersion": "a/v1", "kind": kind, "name": "web"},
        "minReplicas": 2,
        "maxReplicas": 5,
    }
    return obj("HorizontalPodAutoscaler", "web", "autoscaling/v2", spec=spec)


def gateway(meta=None, **listener):
    listeners = [{"name": "http", "port": 80, "protocol": "HTTP"} | listener]
    return obj("Gateway", "public", f"{GROUP}/v1", meta, spec={"listeners": listeners})


def route(meta=None, parent=None, backend=None, kind="HTTPRoute", **spec):
    spec["parentRefs"] = [{"name": "public", **(parent or {})}]
    spec["rules"] = [{"backendRefs": [{"name": "web", "port": 80, **(backend or {})}]}]
    return obj(kind, "web", f"{GROUP}/v1", meta, spec=spec)


def grant(source="HTTPRoute", **to):
    spec = {
        "from": [{"group": GROUP, "kind": source, **EDGE}],
        "to": [{"group": "", "kind": "Service"} | to],
    }
    return obj("ReferenceGrant", "edge", f"{GROUP}/v1beta1", spec=spec)


WEB = [workload(), service()]
ACROSS = [*WEB, gateway(EDGE), route(EDGE, backend={"namespace": "default"})]
TLS = {"protocol": "HTTPS", "tls": {"certificateRefs": [{"name": "tls", "namespace": "default"}]}}
CERTIFICATE = [obj("Secret", "tls"), gateway(EDGE, **TLS)]
REFERENCE = {"template": None, "workloadRef": {"kind": "Deployment", "name": "base"}}
ROUTING = {"nginx": {"stableIngress": "web"}}
NGINX = {"canary": {"stableService": "web", "canaryService": "next", "trafficRouting": ROUTING}}
LABELLED = {"canary": {"canaryService": "web", "canaryMetadata": {"labels": {"role": "new"}}}}
PING_PONG = {"pingService": "web", "pongService": "next"}
SUBSETS = {"destinationRule": {"name": "web"}}
MANAGED = {"managedRoutes": [{"name": "beta"}]}
IN_SET = {"name": "more", "kind": "ListenerSet"}
TLS_SECRET = obj(
    "Secret", "web-tls", type="kubernetes.io/tls", stringData={"tls.crt": "a", "tls.key": "b"}
)
OPEN = gateway()
OPEN["spec"]["allowedListeners"] = {"namespaces": {"from": "Same"}}


def canary_rollout(*items, **routing):
    return [rollout({"canary": {"steps": list(items), "trafficRouting": routing or None}})]


def header(value):
    return {"setHeaderRoute": {"name": "beta", "match": [{"headerValue": value}]}}


def rollout_with_analysis(**spec):
    step = {"analysis": {"templates": [{"templateName": "errors"}]}}
    return [
        *canary_rollout(step),
        obj("AnalysisTemplate", "errors", "argoproj.io/v1alpha1", spec=spec),
    ]


def modifiers(**fields):
    return {"scalingModifiers": fields}


def scaled_job(triggers):
    spec = {"jobTargetRef": {"template": template()}, "triggers": triggers}
    return obj("ScaledJob", "j", "keda.sh/v1alpha1", spec=spec)


def listener_set(meta=None, **listener):
    spec = {**gateway(**listener)["spec"], "parentRef": {"name": "public", "namespace": "default"}}
    return obj("ListenerSet", "more", f"{GROUP}/v1", meta, spec=spec)


def https_listener(name, **reference):
    return {"protocol": "HTTPS", "tls": {"certificateRefs": [{"name": name, **reference}]}}


INVALID_ROLLOUTS = {
    "setWeight and pause": canary_rollout({"setWeight": 5, "pause": {}}),
    "without an action": canary_rollout({"pause": None}),
    "'1d'": canary_rollout({"pause": {"duration": "1d"}}),
    "-5": canary_rollout({"pause": {"duration": -5}}),
    "router does not support": canary_rollout(
        header({"exact": "a"}), istio=None, plugins={}, **MANAGED
    ),
    "not in trafficRouting.managedRoutes": canary_rollout(header({"exact": "a"}), istio=SUBSETS),
    "exact and prefix": canary_rollout(
        header({"exact": "a", "prefix": "b"}), istio=SUBSETS, **MANAGED
    ),
    "weight without traffic routing": canary_rollout(
        {"experiment": {"templates": [{"weight": 5}]}}
    ),
    "maxTrafficWeight": canary_rollout(istio=SUBSETS, maxTrafficWeight=1000),
    "no pongService": [rollout({"canary": {"pingPong": {"pingService": "web"}}}), service()],
    "exactly one rule": [rollout({"canary": {"antiAffinity": {}}})],
    "revisionHistoryLimit 10": [
        rollout({"blueGreen": {"activeService": "web", "scaleDownDelayRevisionLimit": 11}})
    ],
    "argument a of": rollout_with_analysis(args=[{"name": "a"}]),
    "never ends": rollout_with_analysis(metrics=[{"name": "rate", "interval": "1m"}]),
}
REJECTED_SCALERS = {
    "no triggers": scaled_object([]),
    "it has no triggers": scaled_job([]),
    "removed in KEDA 2.18": scaled_object([{"type": "cpu", "metadata": {"type": "Utilization"}}]),
    "needs the metricType": scaled_object([{"type": "cpu", "metadata": {"value": "60"}}]),
    "a fallback needs": scaled_object(fallback={"replicas": 1}),
    "useCachedMetrics": scaled_object([CPU | {"useCachedMetrics": True}]),
    "two triggers are named": scaled_object([QUEUE | {"name": "a"}] * 2),
    "pollingInterval is 0": scaled_object(pollingInterval=0),
    "no formula": scaled_object([QUEUE], advanced=modifiers(target="1")),
    "positive number": scaled_object([QUEUE], advanced=modifiers(formula="a")),
    "has 64 characters": scaled_object() | {"metadata": {"name": "a" * 55}},
}
BAD_LISTENERS = {
    "(NotAllowed)": [gateway(), listener_set(hostname="a.org")],
    "not attached": [OPEN, listener_set(EDGE, hostname="a.org")],
    "listener http of Gateway": [OPEN, listener_set()],
    "cannot carry TCPRoute": [gateway(allowedRoutes={"kinds": [{"kind": "TCPRoute"}]})],
    "has tls": [gateway(**https_listener("a") | {"protocol": "HTTP"})],
    "without a certificate": [gateway(protocol="HTTPS", tls={"mode": "Terminate"})],
    "UnsupportedProtocol": [gateway(protocol="http")],
}

FAULTS = {
    **{why: (each, "argo-rollout-invalid", why) for why, each in INVALID_ROLLOUTS.items()},
    **{
        why: ([workload(), each], "scaled-object-rejected", why)
        for why, each in REJECTED_SCALERS.items()
    },
    **{why: (each, "gateway-listener-invalid", why) for why, each in BAD_LISTENERS.items()},
    "backend kind": ([*WEB, route(backend={"kind": "service"})], "route-backend-missing", "Kind"),
    "certificate name": (
        [gateway(**https_listener("web-tsl")), TLS_SECRET],
        "gateway-certificate-missing",
        "'web-tls'",
    ),
    "certificate kind": (
        [gateway(**https_listener("web-tls", kind="Certificate"))],
        "gateway-certificate-missing",
        "InvalidKind",
    ),
    "host of a ListenerSet": (
        [*WEB, OPEN, listener_set(hostname="a.org"), route(parent=IN_SET, hostnames=["b.org"])],
        "route-not-accepted",
        "ListenerSet default/more",
    ),
    "canary label": (
        [rollout(LABELLED), service(selector={"app": "web", "role": "new"})],
        "argo-rollout-invalid",
        "in canaryMetadata but not in the pod template",
    ),
    "dynamic scale": (
        [rollout({"canary": {"dynamicStableScale": True}})],
        "argo-rollout-invalid",
        "without traffic routing",
    ),
    "target kind": (
        [workload(kind="StatefulSet"), scaled_object()],
        "hpa-target-missing",
        "StatefulSet",
    ),
    "target is a Rollout": (
        [rollout(), scaled_object()],
        "hpa-target-missing",
        "targets a Deployment",
    ),
    "budget": ([rollout(), BUDGET], "pdb-blocks-drain", "pods of Rollout web"),
    "strategy": ([rollout({"canary": {}} | BLUE_GREEN), service()], "argo-rollout-invalid", "two"),
    "label": ([rollout(BLUE_GREEN), service(selector={"a": "b"})], "argo-rollout-invalid", "a=b"),
    "Service": ([rollout(BLUE_GREEN), service("webb")], "argo-rollout-reference-missing", "'webb'"),
    "analysis": (
        [
            rollout({"canary": {"analysis": {"templates": [{"templateName": "error"}]}}}),
            obj("AnalysisTemplate", "errors", "argoproj.io/v1alpha1"),
        ],
        "argo-rollout-reference-missing",
        "'errors'",
    ),
    "Ingress": (
        [
            rollout(NGINX),
            service(),
            service("next"),
            obj("Ingress", "web", "networking.k8s.io/v1", spec={"rules": [{"host": "a.org"}]}),
        ],
        "argo-rollout-invalid",
        "no rule",
    ),
    "scaled template": (
        [workload(replicas=0), rollout(template=None, workloadRef={"name": "web"}), autoscaler()],
        "hpa-target-missing",
        "never scaled",
    ),
    "no template": ([rollout(template=None)], "argo-rollout-invalid", "no pod template"),
    "minimum": (
        [workload(replicas=4), scaled_object(), BUDGET],
        "pdb-blocks-drain",
        "ScaledObject auto",
    ),
    "both": (
        [rollout(replicas=4), scaled_object(kind="Rollout"), BUDGET],
        "pdb-blocks-drain",
        "Rollout",
    ),
    "target": (
        [workload(), scaled_object(target="api")],
        "hpa-target-missing",
        "ScaledObject auto",
    ),
    "rival": (
        [workload(), scaled_object(), autoscaler()],
        "scaled-object-rejected",
        "already scaled",
    ),
    "zero": ([workload(), scaled_object(minReplicaCount=0)], "scaled-object-rejected", "from zero"),
    "bounds": (
        [workload(), scaled_object(maxReplicaCount=1)],
        "scaled-object-rejected",
        "maxReplicaCount",
    ),
    "grant": (ACROSS, "reference-grant-missing", "RefNotPermitted"),
    "grant for another": ([*ACROSS, grant(name="api")], "reference-grant-missing", "500"),
    "certificate": (CERTIFICATE, "reference-grant-missing", "Secret default/tls"),
    "port": ([*WEB, route(backend={"port": 8080})], "route-backend-missing", "no port 8080"),
    "section": (
        [*WEB, gateway(), route(parent={"sectionName": "x"})],
        "route-not-accepted",
        "NoMatchingParent",
    ),
    "namespace": ([*WEB, gateway(EDGE), route(parent=EDGE)], "route-not-accepted", "from: Same"),
    "parent": ([*WEB, gateway(EDGE), route()], "route-not-accepted", "one in edge"),
    "kind": ([*WEB, gateway(), route(kind="TCPRoute")], "route-not-accepted", "TCPRoute"),
    "host": (
        [*WEB, gateway(hostname="*.a.org"), route(hostnames=["a.org"])],
        "route-not-accepted",
        "Hostname",
    ),
}

SOUND = {
    "blue-green": [rollout(BLUE_GREEN), service(), autoscaler("Rollout")],
    "workloadRef": [workload("base", replicas=0), rollout(**REFERENCE), service()],
    "canary labels": [rollout(LABELLED), service()],
    "ping-pong": [
        rollout({"canary": {"pingPong": PING_PONG, "trafficRouting": {"istio": {}}}}),
        service(),
        service("next"),
    ],
    "cpu trigger of a Rollout": [rollout(), scaled_object(kind="Rollout", minReplicaCount=0)],
    "worker": [workload(), scaled_object([QUEUE], minReplicaCount=0)],
    "ScaledJob": [scaled_job([QUEUE])],
    "pauses": canary_rollout(
        *({"pause": {"duration": each}} for each in (5, "5", "1h30m", "1.5s"))
    ),
    "scale and weight": canary_rollout({"setWeight": 5, "setCanaryScale": {}}, istio=SUBSETS),
    "header route": canary_rollout(header({"prefix": "a"}), istio=SUBSETS, **MANAGED),
    "analysis with defaults": rollout_with_analysis(args=[{"name": "a", "value": ""}]),
    "fallback": [workload(), scaled_object([CPU, QUEUE], fallback={"replicas": 1})],
    "formula": [workload(), scaled_object([QUEUE], advanced=modifiers(formula="a", target="1.5"))],
    "ListenerSet": [*WEB, OPEN, listener_set(hostname="a.org"), route(parent=IN_SET)],
    "custom backend": [*WEB, route(backend={"kind": "Backend", "group": "example.com"})],
    "certificate from elsewhere": [gateway(**https_listener("other")), TLS_SECRET],
    "grant": [*ACROSS, grant()],
    "certificate": [*CERTIFICATE, grant("Gateway", kind="Secret")],
    "wildcard": [*WEB, gateway(hostname="*.a.org"), route(hostnames=["x.y.a.org"])],
    "Gateway elsewhere": [*WEB, route(parent=EDGE)],
    "settings": [
        *WEB,
        node("a", 4),
        obj("IngressClassParams", "p", "elbv2.k8s.aws/v1", spec={"size": 1}),
    ],
}


def read(folder, objects):
    return with_adapted_objects(read_manifests([write(folder, "input", objects)]))


def findings(manifests, rule=run_static_checks):
    found = rule(manifests, build_kube_config(manifests)[0])
    return list(rewrite_for_custom_resources(found, manifests))


@pytest.mark.parametrize("name", FAULTS)
def test_a_fault_names_the_custom_resource(name, tmp_path):
    objects, expected, cause = FAULTS[name]
    (found,) = [each for each in findings(read(tmp_path, objects)) if each.type.id == expected]
    assert found.weight is Severity.WRONG
    assert cause in " ".join(found.story)


@pytest.mark.parametrize("name", SOUND)
def test_valid_input_has_no_findings(name, tmp_path):
    assert [each.story for each in findings(read(tmp_path, SOUND[name]))] == []


def test_the_active_service_is_not_suggested_as_the_preview(tmp_path):
    strategy = {"blueGreen": {"activeService": "web-active", "previewService": "web-preview"}}
    (found,) = findings(read(tmp_path, [rollout(strategy), service("web-active")]))
    assert "web-preview" in found.story[0]
    assert "web-active" not in found.story[0]


@pytest.mark.slow
@pytest.mark.parametrize(("cpu", "fits"), [(1.5, False), (2, True)])
def test_blue_green_needs_room_for_a_second_set(cpu, fits, tmp_path):
    manifests = read(tmp_path, [rollout(BLUE_GREEN), service(), node("a", cpu)])
    found = findings(manifests, check_full_surge)
    assert [each.about for each in found] == ["Rollout default/web"] * (not fits)
    assert [object_index(manifests).locate(each).path for each in found] == ["spec.strategy"] * (
        not fits
    )


@pytest.mark.parametrize(
    ("others", "severity"), [([], Severity.NOTE), ([node("a", 4)], Severity.UNDECIDED)]
)
def test_unknown_pods_are_undecided_only_if_they_matter(others, severity, tmp_path):
    database = obj("Database", "db", "example.com/v1", spec={"instances": 3})
    assert [each.weight for each in findings(read(tmp_path, [*WEB, database, *others]))] == [
        severity
    ]


def test_a_users_adapter_gives_its_own_terms_and_errors(tmp_path):
    @adapters.adapter("Site.example.com", terms={"replicas": "servers"})
    def site(resource, inputs):
        yield workload(replicas=resource.get("spec.servers", 1))

    def sized(servers):
        return read(
            tmp_path, [obj("Site", "web", "example.com/v1", spec={"servers": servers}), BUDGET]
        )

    (found,) = findings(sized(2))
    assert "Site web" in found.story[0] and "servers" in found.suggestion
    with pytest.raises(BadInput, match=r"\(Site web\), line 6: spec.servers: expected an integer"):
        sized("two")


@pytest.mark.costly
@pytest.mark.parametrize(("nodes", "is_stuck"), [("a", True), ("ab", False)])
def test_a_rollouts_anti_affinity_needs_a_node_for_the_new_pods(nodes, is_stuck, tmp_path):
    apart = {"antiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {}}}
    strategy = {"blueGreen": BLUE_GREEN["blueGreen"] | apart}
    objects = [rollout(strategy, replicas=1), service(), *(node(each, 4) for each in nodes)]
    report = check(
        [write(tmp_path, "input", objects)], budget="1", questions=False, all_traces=False
    )
    assert ("rollout-stuck" in {each.type.id for each in report.causes}) == is_stuck
