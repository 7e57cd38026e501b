"""Behavioural differences between Kubernetes releases, collected in one value.

Each field names a behaviour, not a release, and defaults to the current release. :data:`V1_20`
exists to compare the API server with recordings of that release.
"""

from __future__ import annotations

from wavetank.model.values import frozen


@frozen
class Release:
    """The version-specific behaviour of an API server release.

    - ``name``: the release, such as ``1.20``.
    - ``serves_old_versions``: API versions that have since been removed are served.
    - ``uncounted``: kinds without ``metadata.generation``.
    - ``writes_no_creation_time``: nested metadata is serialized with ``creationTimestamp: null``.
    - ``job_labels``: the prefixes of the ``controller-uid`` and ``job-name`` labels on a Job's
      pods. The Job's selector uses the first.
    - ``looks_at_services_first``: a Service update is validated against the stored Service before
      the store's own checks, and the first delete request releases its address regardless of
      finalizers.
    - ``says_ip_families``: Services report their IP families.
    - ``deleted_one_by_one``: kinds that do not support deletecollection.
    - ``leaves_nulls``: a strategic merge patch keeps nulls in newly added values.
    - ``tracks_subresources``: writes to a subresource get their own ``managedFields`` entry.
    - ``marks_evicted``: eviction adds the DisruptionTarget condition to the pod.
    - ``keeps_ip_addresses``: each cluster IP has an IPAddress object.
    - ``warns``: valid but probably unintended objects produce warnings.
    - ``validated_twice``: kinds for which an update reports each validation error twice.
    - ``numbers_owners``: an error about an owner reference includes its index.
    - ``tells_removal``: a delete response carries the resourceVersion of the removal.
    - ``compares_with_nothing``: an update of a missing object is a conflict if it specifies a UID.
    - ``shares_grace``: in a deletecollection, each pod gets the previous pod's grace period.
    - ``guards_statuses``: a pod keeps its QoS class, and a Job's counters cannot decrease.
    - ``misses_scales``: a NotFound error names the scale subresource, not its workload.
    - ``clears_nominations``: binding a pod clears its nominated node.
    - ``lacks``: subresources that only later releases have.
    - ``untold``: fields that only later releases return, each as a kind followed by a path.
    """

    name: str = "1.36"
    serves_old_versions: bool = False
    uncounted: tuple[str, ...] = ()
    writes_no_creation_time: bool = False
    job_labels: tuple[str, ...] = ("batch.kubernetes.io/", "")
    looks_at_services_first: bool = False
    says_ip_families: bool = True
    deleted_one_by_one: tuple[str, ...] = ()
    leaves_nulls: bool = False
    tracks_subresources: bool = True
    marks_evicted: bool = True
    keeps_ip_addresses: bool = True
    warns: bool = True
    validated_twice: tuple[str, ...] = (
        *("ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding"),
        *("NetworkPolicy", "Node", "PersistentVolume", "PersistentVolumeClaim"),
        "ReplicationController",
    )
    numbers_owners: bool = True
    tells_removal: bool = True
    compares_with_nothing: bool = False
    shares_grace: bool = False
    guards_statuses: bool = True
    misses_scales: bool = False
    clears_nominations: bool = True
    lacks: tuple[str, ...] = ()
    untold: tuple[tuple[str, ...], ...] = ()


CURRENT_RELEASE = Release()

V1_20 = Release(
    "1.20",
    serves_old_versions=True,
    uncounted=("Pod", "Job"),
    writes_no_creation_time=True,
    job_labels=("",),
    looks_at_services_first=True,
    says_ip_families=False,
    deleted_one_by_one=("Service",),
    leaves_nulls=True,
    tracks_subresources=False,
    marks_evicted=False,
    keeps_ip_addresses=False,
    warns=False,
    validated_twice=(*CURRENT_RELEASE.validated_twice, "ReplicaSet"),
    numbers_owners=False,
    tells_removal=False,
    compares_with_nothing=True,
    shares_grace=True,
    guards_statuses=False,
    misses_scales=True,
    clears_nominations=False,
    lacks=("ephemeralcontainers", "resize"),
    untold=(
        ("Namespace", "metadata", "labels", "kubernetes.io/metadata.name"),
        ("Service", "spec", "internalTrafficPolicy"),
        ("Job", "spec", "completionMode"),
        ("Job", "spec", "podReplacementPolicy"),
        ("Job", "spec", "suspend"),
        ("Job", "spec", "manualSelector"),
        ("StatefulSet", "spec", "persistentVolumeClaimRetentionPolicy"),
    ),
)
"""Kubernetes 1.20."""

V1_34 = Release("1.34", numbers_owners=False, clears_nominations=False)
"""Kubernetes 1.34."""

RELEASES = {release.name: release for release in (CURRENT_RELEASE, V1_34, V1_20)}
