# churn.py
from wavetank import ApiEvent, always, ghost


@ghost("kube", start=lambda cluster: 0, sees=(ApiEvent,))
def pods_created(count, before, event, after):
    return count + (event.kind == "Pod" and event.verb == "created")


@always("kube", ghosts=(pods_created,))
def at_most_four_pods_are_created(cluster, created):
    assert created <= 4, f"{created} pods were created"
