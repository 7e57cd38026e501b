"""Clusters around a Deployment."""

from __future__ import annotations

from wavetank.generation.choices import Choices
from wavetank.generation.draft import Draft
from wavetank.generation.nodes import add_nodes
from wavetank.generation.pods import pod_template
from wavetank.generation.policies import add_policies

LABELS = {"app": "web"}


def deployment(choices: Choices, draft: Draft) -> None:
    """One Deployment with any strategy."""
    add_nodes(choices, draft)
    web = choices.within("web")
    rolling = {"maxSurge": web.pick("maxSurge", 1, 0, 2), "maxUnavailable": 1}
    spec = {
        "replicas": web.pick("replicas", 1, 2, 2, 3, 0),
        "selector": {"matchLabels": LABELS},
        "template": pod_template(web, draft, LABELS),
        "paused": web.flag("paused", 6),
        "minReadySeconds": web.pick("minReadySeconds", 0, 0, 5),
        "strategy": {"type": "Recreate"} if web.flag("recreate", 3) else {"rollingUpdate": rolling},
    }
    draft.add("Deployment", "web", spec=spec)
    add_policies(choices, draft, LABELS)


SUBJECTS = (deployment,)
