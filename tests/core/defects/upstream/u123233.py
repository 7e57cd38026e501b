"""A DaemonSet is updated twice, to images that never become ready."""

from tests.core.defects.upstream.apps_support import DAEMON_SETS, Cluster, daemon_set
from wavetank.model.cluster.users import RollOut


def harm() -> str | None:
    bad = ("web:bad", "web:worse")
    run = Cluster(DAEMON_SETS, daemon_set(), nodes=2, images=bad, bad_images=bad)
    run.rounds(2)
    for image in bad:
        run.do(RollOut("DaemonSet default/web", image))
        run.rounds(3)
    if not any(pod.status.ready for pod in run.all("Pod")):
        return "both nodes lost their ready pod although maxUnavailable is 1"
    return None
