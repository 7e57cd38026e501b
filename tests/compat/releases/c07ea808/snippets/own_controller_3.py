from wavetank.own import (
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
    owner_of,
)

WEBSITE = CustomKind("example.com/v1", "Website")


def reconcile(view: View, key: str) -> Reconciling:
    website = view.get(WEBSITE, key)
    if website is None:
        return None
    settings = FrozenMap({"replicas": str(website.spec["replicas"])})
    there = view.get(ConfigMap, key)
    if there is None:
        name, namespace = website.metadata.name, website.metadata.namespace
        metadata = ObjectMeta(name, namespace, owner_references=(owner_of(website),))
        yield Create(ConfigMap(metadata, settings))
    elif there.data != settings:
        yield view.update(evolve(there, data=settings))
    return None


add_controller(controller("website-controller", WEBSITE, reconcile, owns=(ConfigMap,)))
