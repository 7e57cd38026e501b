"""An HTTP client creates a CSI volume with a long Secret name."""

from benchmarks.release_notes.development.witnesses.support import Cluster, cluster_object


def harm() -> str | None:
    csi = {
        "driver": "disk.example.com",
        "volumeHandle": "a",
        "nodePublishSecretRef": {"name": "s" * 64, "namespace": "default"},
    }
    spec = {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, "csi": csi}
    code, _ = Cluster().http(
        "POST",
        "/api/v1/persistentvolumes",
        cluster_object("v1", "PersistentVolume", "a", spec=spec),
    )
    if code != 201:
        return "a CSI volume cannot refer to a Secret whose name is longer than 63 characters"
    return None
