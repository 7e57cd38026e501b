"""A correct operator that runs on uvloop."""

import kopf
import uvloop

registry = kopf.OperatorRegistry()
kopf.on.login(registry=registry)(kopf.login_with_kubeconfig)


@kopf.on.create("sites", registry=registry)
def create(patch, **_):
    patch.status["phase"] = "Ready"


if __name__ == "__main__":
    uvloop.run(kopf.operator(registry=registry, clusterwide=True, standalone=True))
