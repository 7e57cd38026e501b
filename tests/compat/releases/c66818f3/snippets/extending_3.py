# website_controller.py
from wavetank import (
    ConfigMap,
    Create,
    CustomKind,
    FrozenMap,
    ObjectMeta,
    Reconciling,
    View,
    add_controller,
    controller,
    evolve,
    is_deleting,
    owner_of,
)

WEBSITE = CustomKind("example.com/v1", "Website")


def reconcile(view: View, key: str) -> Reconciling:
    website = view.get(WEBSITE, key)
    if website is None or is_deleting(website):
        return None
    settings = FrozenMap({"replicas": str(website.spec["replicas"])})
    existing = view.get(ConfigMap, key)
    if existing is None:
        name, namespace = website.metadata.name, website.metadata.namespace
        metadata = ObjectMeta(name, namespace, owner_references=(owner_of(website),))
        yield Create(ConfigMap(metadata, settings))
    elif existing.data != settings:
        yield view.update(evolve(existing, data=settings))
    return None


add_controller(controller("website-controller", WEBSITE, reconcile, owns=(ConfigMap,)))
