"""What differs between releases of Kubernetes, as one value.

Rules of this file: a field says what is done, not in which release; the default is the current one.
:data:`V1_20` is there to hold the API server against recordings of that release.
"""

from __future__ import annotations

from attrs import frozen


@frozen
class Release:
    """How one release of the API server behaves where others behave otherwise.

    ``name``: ``1.20``. ``serves_old_versions``: API versions are served that are gone today.
    ``uncounted``: kinds whose changes it does not count (no ``metadata.generation``).
    ``writes_no_creation_time``: metadata within an object says ``creationTimestamp: null``.
    ``job_labels``: the prefixes before ``controller-uid`` and ``job-name`` on a Job's pods; its
    selector uses the first. ``looks_at_services_first``: a Service's update is compared with what
    is there before the store is asked, and its address is given back with the first deletion,
    whatever finalizers it has. ``says_ip_families``: a Service says of which families its addresses
    are. ``deleted_one_by_one``: kinds that are not deleted by the collection.
    ``leaves_nulls``: a strategic merge patch leaves nulls in what is new.
    ``tracks_subresources``: who writes by way of one has an entry of its own in the
    managed fields. ``marks_evicted``: an evicted pod is told so in its conditions.
    ``keeps_ip_addresses``: there is an IPAddress for each address of a Service.
    ``warns``: of what is valid and hardly wanted.
    ``validated_twice``: kinds of whose changed objects each cause is told twice.
    ``numbers_owners``: the cause of a wrong owner says which one it is.
    ``tells_removal``: what a deletion answers with has the resourceVersion of the removal.
    ``compares_with_nothing``: an update of what is not there conflicts if it names a uid.
    ``shares_grace``: pods deleted by the collection get the grace period of the one before.
    ``guards_statuses``: a pod keeps its QoS class, and a Job's counts only grow.
    ``misses_scales``: what is not found is called the scale, not its workload.
    ``clears_nominations``: a pod that is bound is nominated for no node.
    ``lacks``: subresources that only later releases have; ``untold``: fields, as kind and path.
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


CURRENT = Release()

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
    validated_twice=(*CURRENT.validated_twice, "ReplicaSet"),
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

RELEASES = {release.name: release for release in (CURRENT, V1_34, V1_20)}
