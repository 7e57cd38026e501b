"""Names the machine class that suits a model, a configuration or an option."""

from __future__ import annotations

CLASSES_BY_MODEL = {
    "raft": "RaftMachine",
    "etcd": "EtcdMachine",
    "kube": "KubeMachine",
    "network": "NetworkMachine",
    "full": "FullMachine",
}
_CLASSES_BY_FAMILY = {
    "ConsensusMachine": "RaftMachine and EtcdMachine",
    "ClusterMachine": "KubeMachine, NetworkMachine and FullMachine",
}
_MODELS_BY_CONFIG = {
    "RaftConfig": "raft",
    "EtcdConfig": "etcd",
    "KubeConfig": "kube",
    "FullConfig": "full",
}


def advise_class_for_model(model: str) -> str:
    """Return the end of an error message, or "" if the model has no class of its own."""
    return f"; use {CLASSES_BY_MODEL[model]}" if model in CLASSES_BY_MODEL else ""


def advise_class_for_config(config: object) -> str:
    """Return the end of an error message, for the model that takes this configuration."""
    return advise_class_for_model(_MODELS_BY_CONFIG.get(type(config).__name__, ""))


def describe_foreign_option(machine: type, name: str) -> str:
    """Return which classes have an option that a machine lacks, or "" if it is no option."""
    root = next(each for each in machine.__mro__ if each.__name__ == "ModelMachine")
    families: list[type] = type.__subclasses__(root)
    for each in families:
        if each.__name__ in _CLASSES_BY_FAMILY and name in each.__annotations__:
            return f"{name} is an option of {_CLASSES_BY_FAMILY[each.__name__]} only"
    return ""
