"""Generated container behaviour, probes and lifecycle hooks."""

from __future__ import annotations

from wavetank.model.machines.behaviour import Behaviour
from wavetank.model.stated_fields import setting_fields
from wavetank.search.generation.choices import Choices
from wavetank.search.generation.draft import ClusterDraft, Manifest

PORT = 8080

PROBE_HANDLERS: dict[str, Manifest] = {
    "tcp": {"tcpSocket": {"port": PORT}},
    "http": {"httpGet": {"port": PORT}},
    "named": {"httpGet": {"port": "http"}},
    "exec": {"exec": {"command": ["check"]}},
    "grpc": {"grpc": {"port": PORT}},
    "closedPort": {"tcpSocket": {"port": PORT + 1}},
    "unknownName": {"tcpSocket": {"port": "admin"}},
}

HOOK_HANDLERS: dict[str, Manifest | None] = {
    "none": None,
    "sleep5": {"sleep": {"seconds": 5}},
    "exec12": {"exec": {"command": ["sh", "-c", "sleep 12"]}},
    "exec40": {"exec": {"command": ["sleep", "40"]}},
    "http": {"httpGet": {"port": PORT}},
}


def declare_scripted_image(draft: ClusterDraft, behaviour: Behaviour) -> str:
    """Declare an image with this behaviour, and return its name: ``app:ends_after-5``."""
    values = ((each, getattr(behaviour, each.name)) for each in setting_fields(Behaviour))
    changed = (f"{each.name}-{value}" for each, value in values if value != each.default)
    tag = "".join(each for each in ".".join(changed) if each not in "(), []")
    image = f"app:{tag or 'steady'}"
    draft.behaviours[image] = behaviour
    return image


def generate_probe(choices: Choices, kind: str) -> Manifest:
    """Return a probe. ``kind`` is ``startup``, ``liveness`` or ``readiness``."""
    spec = {
        **choices.choose("handler", PROBE_HANDLERS, first=3),
        "initialDelaySeconds": choices.pick("delay", None, None, 3, 15),
        "periodSeconds": choices.pick("period", None, 5, 7),
        "failureThreshold": choices.pick("failures", None, 1, 2),
        "timeoutSeconds": choices.pick("timeout", None, None, 2, 3),
    }
    if kind == "readiness":
        return spec | {"successThreshold": choices.pick("successes", None, 2, 3)}
    return spec | {"terminationGracePeriodSeconds": choices.pick("grace", None, None, 2, 40)}


def add_probes(choices: Choices, container: Manifest, one_in: int) -> None:
    """Add each of the three probes with a probability of 1 / ``one_in``."""
    for kind in ("startup", "liveness", "readiness"):
        if choices.flag(kind, one_in):
            container[f"{kind}Probe"] = generate_probe(choices.within(kind), kind)
            container["ports"] = [{"name": "http", "containerPort": PORT}]


def add_hooks(choices: Choices, container: Manifest) -> None:
    """Sometimes add a preStop hook and a postStart hook."""
    hooks = {
        "preStop": choices.choose("preStop", HOOK_HANDLERS, first=5),
        "postStart": choices.choose("postStart", HOOK_HANDLERS, first=16),
    }
    if any(hooks.values()):
        container["lifecycle"] = hooks
