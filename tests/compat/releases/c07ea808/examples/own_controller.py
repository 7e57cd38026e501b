"""A controller of your own, with mistakes. Put it into the tank with

    wavetank hunt --world examples/operator --with examples/own_controller.py

Each Website gets a ConfigMap with its settings. Nothing else has to be written: the stock checks
are asked of every controller. docs/own_controller.md mends it, one mistake after the other.
"""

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
)

WEBSITE = CustomKind("example.com/v1", "Website")


def reconcile(view: View, key: str) -> Reconciling:
    website = view.get(WEBSITE, key)
    if website is None:
        return None
    if view.get(ConfigMap, key) is None:
        settings = FrozenMap({"replicas": str(website.spec["replicas"])})
        yield Create(ConfigMap(ObjectMeta(website.metadata.name), settings))
    return None


add_controller(controller("website-controller", WEBSITE, reconcile, owns=(ConfigMap,)))
