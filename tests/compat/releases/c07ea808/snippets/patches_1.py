from wavetank.model.apiserver.apply import apply
from wavetank.model.apiserver.managed_fields import track_update

MAP = "core/v1/ConfigMap"
config = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "m"}, "data": {"key": "a"}}

live = apply(None, config, "kubectl", False, MAP, "2026-12-17T08:00:00Z")
live = track_update(live, {**live, "data": {"key": "b"}}, "curl", MAP, "2026-12-17T09:00:00Z")
refused = apply(live, config, "kubectl", False, MAP, "2026-12-17T10:00:00Z")
assert refused.message == 'Apply failed with 1 conflict: conflict with "curl" using v1: .data.key'
