"""Small manifests in pairs, one that has an outcome and one that has not, by the outcome."""

from attrs import frozen

NODE = """
apiVersion: v1
kind: Node
metadata: {{name: {0}, labels: {{kubernetes.io/hostname: {0}, topology.kubernetes.io/zone: {1}}}}}
status: {{allocatable: {{cpu: "{2}", memory: 16Gi, pods: "110", ephemeral-storage: 50Gi}}}}
---"""


def nodes(*cpus: int) -> str:
    """A node in a zone of its own for each number of CPUs."""
    return "".join(NODE.format(f"w{n}", f"zone-{n}", cpu) for n, cpu in enumerate(cpus, 1))


THREE = nodes(4, 4, 4)


def shop(spec: str = "", pod: str = "", container: str = "", kind: str = "Deployment") -> str:
    """A workload of the pods app=shop; what is given is added where its name says."""
    return f"""
apiVersion: apps/v1
kind: {kind}
metadata: {{name: shop}}
spec:
  {spec or "replicas: 2"}
  selector: {{matchLabels: {{app: shop}}}}
  template:
    metadata: {{labels: {{app: shop}}}}
    spec:
      {pod or "terminationGracePeriodSeconds: 5"}
      containers:
        - name: main
          image: shop:1
          readinessProbe: {{tcpSocket: {{port: 80}}}}
          ports: [{{name: http, containerPort: 80}}]
          {container or "resources: {requests: {cpu: 100m, memory: 64Mi}}"}
---"""


SERVICE = """
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: shop}, ports: [{port: 80}]}
---"""


def budget(spec: str) -> str:
    """A budget over the pods app=shop."""
    return f"""
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{name: shop}}
spec: {{selector: {{matchLabels: {{app: shop}}}}, {spec}}}
---"""


def scaler(
    spec: str = "minReplicas: 2, maxReplicas: 6", name: str = "shop", of: str = "cpu"
) -> str:
    """An autoscaler of a Deployment."""
    return f"""
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {{name: shop}}
spec:
  {{scaleTargetRef: {{apiVersion: apps/v1, kind: Deployment, name: {name}}}, {spec}, metrics: [
  {{type: Resource, resource: {{name: cpu,
  target: {{type: Utilization, averageUtilization: 60}}}}}}]}}
---"""


def ingress(port: int) -> str:
    """An Ingress to the Service ``shop``."""
    return f"""
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {{name: shop}}
spec: {{defaultBackend: {{service: {{name: shop, port: {{number: {port}}}}}}}}}
---"""


QUOTA = """
apiVersion: v1
kind: ResourceQuota
metadata: {name: team}
spec: {hard: {requests.memory: 4Gi}}
---"""
ACCOUNT = "\n{apiVersion: v1, kind: ServiceAccount, metadata: {name: shop}}\n---"
STRAY = SERVICE.replace("app: shop", "app: shpo")
TOGETHER = "nodeSelector: {kubernetes.io/hostname: w1}"
IN_ONE_ZONE = "nodeSelector: {topology.kubernetes.io/zone: zone-1}"


def job(spec: str = "") -> str:
    """A Job."""
    return f"""
apiVersion: batch/v1
kind: Job
metadata: {{name: load}}
spec:
  {{{spec} template: {{spec: {{restartPolicy: Never, containers: [
  {{name: main, image: "load:1"}}]}}}}}}
---"""


@frozen
class Pair:
    """``bad``: manifests that have the outcome; ``good``: those that have not.

    ``is_run``: it is only shown by a run; ``is_asked``: by one in which clients ask;
    ``is_suspected``: by an experiment.
    """

    bad: str
    good: str
    is_run: bool = False
    is_asked: bool = False
    is_suspected: bool = False


def simulated_pair(bad: str, good: str) -> Pair:
    """A pair whose difference only a run shows."""
    return Pair(THREE + bad, THREE + good, is_run=True)


def static_pair(bad: str, good: str) -> Pair:
    """A pair whose difference can be seen."""
    return Pair(THREE + bad, THREE + good)


def traffic_pair(bad: str, good: str) -> Pair:
    """A pair whose difference only clients notice."""
    return Pair(THREE + bad, THREE + good, is_asked=True)


def shop_with_behaviour(words: str, container: str = "") -> str:
    """The shop, whose container does what these words say."""
    said = f"annotations: {{behaviour.wavetank.dev/main: '{words}'}}"
    return shop(container=container).replace("metadata: {labels", f"metadata: {{{said}, labels")


ALIVE = "livenessProbe: {tcpSocket: {port: 80}}"
PORT = "ports: [{containerPort: 80, hostPort: 80}]"

PAIRS = {
    "a drain is an outage": static_pair(shop("replicas: 1") + SERVICE, shop() + SERVICE),
    "a drain of two nodes at once is an outage": simulated_pair(
        shop() + SERVICE, shop() + SERVICE + budget("maxUnavailable: 1")
    ),
    "a budget blocks every drain": static_pair(
        shop() + budget("minAvailable: 2"), shop() + budget("minAvailable: 1")
    ),
    "a drain waits for pods that fail": simulated_pair(
        shop() + budget("minAvailable: 1"),
        shop() + budget("minAvailable: 1, unhealthyPodEvictionPolicy: AlwaysAllow"),
    ),
    "the loss of a node is an outage": simulated_pair(
        shop(pod=TOGETHER) + SERVICE + budget("maxUnavailable: 1"),
        shop() + SERVICE + budget("maxUnavailable: 1"),
    ),
    "the loss of a zone is an outage": simulated_pair(
        shop(pod=IN_ONE_ZONE) + SERVICE + budget("maxUnavailable: 1"),
        shop() + SERVICE + budget("maxUnavailable: 1"),
    ),
    "the loss of a zone leaves pods without a place": simulated_pair(
        shop("replicas: 3", container='resources: {requests: {cpu: "3"}}'),
        shop("replicas: 3", container='resources: {requests: {cpu: "2"}}'),
    ),
    "a rollout takes all pods at once": simulated_pair(
        shop("strategy: {type: Recreate}") + SERVICE, shop() + SERVICE
    ),
    "a rollout never completes": static_pair(
        shop("replicas: 3", container="", pod="hostNetwork: true"), shop("replicas: 3")
    ),
    "requests fail during a rollout": traffic_pair(
        shop() + SERVICE,
        shop(container="lifecycle: {preStop: {sleep: {seconds: 5}}}") + SERVICE,
    ),
    "a service selects nobody": static_pair(shop() + STRAY, shop() + SERVICE),
    "an ingress leads nowhere": static_pair(
        shop() + SERVICE + ingress(8080), shop() + SERVICE + ingress(80)
    ),
    "an autoscaler scales nothing": static_pair(shop() + scaler(name="shpo"), shop() + scaler()),
    "an autoscaler never scales": static_pair(
        shop() + scaler("minReplicas: 2, maxReplicas: 2"), shop() + scaler()
    ),
    "an autoscaler fights the manifest": simulated_pair(
        shop("replicas: 2") + scaler(), shop("minReadySeconds: 0") + scaler()
    ),
    "an autoscaler cannot measure": static_pair(
        shop(container="resources: {requests: {memory: 64Mi}}") + scaler(), shop() + scaler()
    ),
    "a quota refuses pods": static_pair(
        shop(container="resources: {requests: {cpu: 100m}}") + QUOTA, shop() + QUOTA
    ),
    "a pod needs what is not there": static_pair(
        shop(pod="serviceAccountName: shop"), shop(pod="serviceAccountName: shop") + ACCOUNT
    ),
    "pods cannot be found by name": static_pair(
        shop("serviceName: shop", kind="StatefulSet"),
        shop("serviceName: shop", kind="StatefulSet") + SERVICE,
    ),
    "a probe asks a port that nobody lists": static_pair(
        shop(container="livenessProbe: {httpGet: {port: 8080}}"),
        shop(container="livenessProbe: {httpGet: {port: 80}}"),
    ),
    "a container that hangs stays": Pair(
        shop_with_behaviour("hangs_after=60", ALIVE),
        shop_with_behaviour("hangs_after=60", ALIVE.replace("tcpSocket", "httpGet")),
        is_suspected=True,
    ),
    "containers do not stay up": Pair(
        shop_with_behaviour("opens_after=45", ALIVE),
        shop_with_behaviour("opens_after=15", ALIVE),
        is_suspected=True,
    ),
    "nothing ends a run that hangs": simulated_pair(job(), job("activeDeadlineSeconds: 600,")),
}
"""The outcomes that a run shows, or a look."""

REFUSALS = {
    "the selector does not match the template": shop().replace("app: shop", "app: shpo", 1),
    "a port has no name that a port can have": SERVICE.replace("80", "80, targetPort: a--b"),
    "the version is gone": shop().replace("apps/v1", "extensions/v1beta1"),
    "a Deployment's pods are always started again": shop(pod="restartPolicy: Never"),
    "a label has no such value": shop().replace("name: shop}", "name: shop, labels: {a: b/c}}", 1),
    "a Job's pods are not always started again": job().replace("Never", "Always"),
    "two ports have one name": shop(container="").replace(
        "containerPort: 80}", "containerPort: 80}, {name: http, containerPort: 81}"
    ),
    "a spread has no topology key": shop(
        pod="topologySpreadConstraints: [{maxSkew: 0, whenUnsatisfiable: DoNotSchedule}]"
    ),
}
"""What the API server refuses, and ``check`` too."""
