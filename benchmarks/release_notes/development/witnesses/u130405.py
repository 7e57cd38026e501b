"""An HTTP client watches with a controller's service account."""

from wavetank.model.apiserver.default_roles import default_rbac_objects


def harm() -> str | None:
    roles = {
        each.metadata.name: each for each in default_rbac_objects() if each.kind == "ClusterRole"
    }
    rules = roles["system:controller:node-controller"].rest["rules"]
    if any("list" in rule["verbs"] and "watch" not in rule["verbs"] for rule in rules):
        return "several controller roles may list a resource, but not watch it"
    return None
