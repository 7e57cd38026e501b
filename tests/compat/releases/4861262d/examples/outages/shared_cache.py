"""A cache takes down all its clients.

Civitai's health endpoint checked a Redis instance that most requests could do without. When Redis
stalled, every pod failed its readiness probe and left the load balancer. The fix was in the code of
the endpoint, so here it removes the annotation that describes it.

Source: https://github.com/civitai/civitai/pull/2921
"""

from wavetank.stateful import KubeMachine, requests_succeed


class CacheOutage(KubeMachine):
    manifests = "shared_cache.yaml"
    start_converged = True
    durations = {"cache": {"startup": 60}}
    faults = {"container_crashes": 1}
    user_operations = []

    a_pod_answers = requests_succeed("web", allow_partial=True)


TestCacheOutage = CacheOutage.TestCase
