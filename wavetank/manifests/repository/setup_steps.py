"""Finds what a repository's scripts and instructions create outside its manifests."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator

DOCUMENTATION_FILE = re.compile(r"(\.(mdx?|rst|adoc|txt)|README)$")
SETUP_FILE = re.compile(
    rf"{DOCUMENTATION_FILE.pattern}|\.(sh|bash|ps1|bat|cmd|mk|just|tf|tofu|example|sample|j2)$"
    r"|(Make|[Jj]ust|Jenkins|Tilt)file$"
    r"|([Tt]askfile|\.github/|\.gitlab-ci|\.circleci/|azure-pipelines|cloudbuild|playbook|/tasks/)"
    r".*\.ya?ml$"
)

HELM_RELEASE_PSEUDO_KIND = "helm"
"""Stands for the kind of a remote chart's release, whose name prefixes those of its objects."""

OPERATOR_PSEUDO_KIND = "operator"
"""Stands for the kind of a custom resource with pods, after which its operator names objects."""

_KIND_BY_KUBECTL_NAME = {
    "secret": "Secret",
    "configmap": "ConfigMap",
    "serviceaccount": "ServiceAccount",
}
_KIND_BY_KUBECTL_NAME |= {"cm": "ConfigMap", "sa": "ServiceAccount"}
_KIND_BY_KUBECTL_NAME |= {"service": "Service", "persistentvolumeclaim": "PersistentVolumeClaim"}
_KUBECTL_OR_HELM_COMMAND = re.compile(r"""\b((?i:kubectl)|oc|helm)[)}"]* ([^\n|;&`]{1,2000})""")
_EMBEDDED_MANIFEST = re.compile(
    r"kind: (Secret|ConfigMap|ServiceAccount|PersistentVolumeClaim)\s+(?:(?!kind)\w+:.*\s+){0,4}?"
    r"""name: ["']?([a-z0-9.-]+)"""
)
_EKSCTL_SERVICE_ACCOUNT = re.compile(
    r"eksctl create iamserviceaccount[^`]{0,300}?--name[= ]([a-z0-9.-]+)"
)
_OPTION_WITH_VALUE = re.compile(
    r"-[nfo]|--(namespace|(kube-)?context|kubeconfig|values|version|repo|type|timeout"
    r"|cert|key|(from|set|docker)[\w-]*)"
)
_TERRAFORM_RESOURCE = re.compile(
    r'resource "kubernetes_(secret|config_map|service_account|service|persistent_volume_claim)'
    r'(?:_v1)?"[^}]{0,500}?'
    r'\sname\s*=\s*"([a-z0-9.-]+)"'
)


def objects_created_by_script(text: str, own_charts: Collection[str]) -> Iterator[tuple[str, str]]:
    """Yield the kind and name of each object that a script or its instructions create.

    An install of one of ``own_charts`` adds nothing unknown, and is left out.
    """
    for kind, name in _TERRAFORM_RESOURCE.findall(text):
        yield _KIND_BY_KUBECTL_NAME[kind.replace("_", "")], name
    yield from (("ServiceAccount", name) for name in _EKSCTL_SERVICE_ACCOUNT.findall(text))
    if not (
        commands := _KUBECTL_OR_HELM_COMMAND.findall(
            "\n".join(text.splitlines()).replace("\\\n", " ")
        )
    ):
        return
    values = dict(re.findall(r"""\b(\w+)=["']?([a-z0-9.-]+)""", text))
    for tool, line in commands:
        words = re.sub(r"\$[{(]?(\w+)[})]?", lambda m: values.get(m[1], "$"), line).split()
        arguments = [
            word.strip("\"'")
            for before, word in zip(("", *words), words, strict=False)
            if not (word.startswith("-") or _OPTION_WITH_VALUE.fullmatch(before))
        ]
        match arguments:
            case ["create", "secret" | "service" as kind, _, name, *_]:
                yield _KIND_BY_KUBECTL_NAME[kind], name
            case ["create", kind, name, *_] if kind in _KIND_BY_KUBECTL_NAME:
                yield _KIND_BY_KUBECTL_NAME[kind], name
            case ["install" | "upgrade", name, chart, *_] if tool == "helm":
                remote = re.fullmatch(r"(?:oci://\S+|\w[\w-]*)/([\w-]+)", chart)
                if remote and not {name, remote[1]}.intersection(own_charts):
                    yield HELM_RELEASE_PSEUDO_KIND, name


def embedded_objects(path: str, text: str) -> list[tuple[str, str]]:
    """Return the kind and name of the manifests in a script, a playbook or a file to be copied."""
    return [] if DOCUMENTATION_FILE.search(path) else _EMBEDDED_MANIFEST.findall(text)
