"""Root CA publisher: keeps the ConfigMap ``kube-root-ca.crt`` in every namespace.

Models ``pkg/controller/certificates/rootcacertpublisher``. Work queue keys are namespace names.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.config import ROOT_CA_CONFIG_MAP, ConfigMap
from wavetank.model.api.meta import ObjectMeta, is_deleting
from wavetank.model.api.namespace import Namespace
from wavetank.model.apiserver.requests import Create, Response
from wavetank.model.client.controller import Controller, namespace_key_of_event
from wavetank.model.client.effects import Recall, Reconciled, Reconciling
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import program
from wavetank.model.semantic_types import ProcessName

PLACEHOLDER_CERTIFICATE = """\
-----BEGIN CERTIFICATE-----
MIIBgTCCASegAwIBAgIUfOPPvIvm13k84aLURseQg7F6lAAwCgYIKoZIzj0EAwIw
FTETMBEGA1UEAwwKa3ViZXJuZXRlczAgFw0yNjEyMjYxMDQ5MzRaGA8yMTI2MTIw
MjEwNDkzNFowFTETMBEGA1UEAwwKa3ViZXJuZXRlczBZMBMGByqGSM49AgEGCCqG
SM49AwEHA0IABDH9vZdxOCJB7L/K0yI5xYAUIpAM0iA+7qLZ1Lpob3ISyE+vvi5q
+gXwoW3VzbLj2+kC6f/yp0KoZgTIhR5t0X6jUzBRMB0GA1UdDgQWBBSzmhQgZx/X
7eVnxXgVXWEdaJYqVzAfBgNVHSMEGDAWgBSzmhQgZx/X7eVnxXgVXWEdaJYqVzAP
BgNVHRMBAf8EBTADAQH/MAoGCCqGSM49BAMCA0gAMEUCIFEmE/jlcyE9NRjFRG7R
Yng3LmzATCCvC+sxvmDsv+spAiEAo7dTeI0y4satbatTqv8NUnNlc4M4xNaONT0h
nwDqR4E=
-----END CERTIFICATE-----
"""
"""The CA of a cluster without TLS: a well-formed certificate whose key was discarded."""

_CONFIG_MAP_ANNOTATIONS = FrozenMap(
    {"kubernetes.io/description": "The CA bundle of the API server."}
)


def root_ca_config_map(namespace: str, certificate: str) -> ConfigMap:
    """Return a namespace's ConfigMap. An empty ``certificate`` stands for the placeholder."""
    data = FrozenMap({"ca.crt": certificate or PLACEHOLDER_CERTIFICATE})
    return ConfigMap(
        ObjectMeta(ROOT_CA_CONFIG_MAP, namespace, annotations=_CONFIG_MAP_ANNOTATIONS), data
    )


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Create one namespace's ConfigMap, or restore its data."""
    namespace = view.get(Namespace, key)
    if namespace is None or is_deleting(namespace):
        return None
    # ``Recall`` returns the controller's memory: here, the configured root CA.
    wanted = root_ca_config_map(key, (yield Recall()))
    existing = view.get(ConfigMap, f"{key}/{ROOT_CA_CONFIG_MAP}")
    if existing is None:
        created: Response = yield Create(wanted)
        if created.reason == "AlreadyExists":
            return Reconciled(note="the ConfigMap exists")
    elif existing.data != wanted.data and not existing.immutable:
        yield view.update(evolve(existing, data=wanted.data))
    return None


def _configured_root_ca(config: Any) -> str:
    return str(config.root_ca)


ROOT_CA_PUBLISHER = Controller(
    name=ProcessName("root-ca-certificate-publisher-controller"),
    watches=(Namespace.kind, f"{ConfigMap.kind}@{ROOT_CA_CONFIG_MAP}"),
    reconcile=reconcile,
    keys=namespace_key_of_event,
    configured=_configured_root_ca,
)
