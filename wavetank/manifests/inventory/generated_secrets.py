"""The Secrets that custom resources declare, with the keys that their controllers write.

Sources: ``ApplyTemplate`` of External Secrets, ``Unseal`` of Sealed Secrets, and ``setValues`` of
cert-manager's issuing controller.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import NamedTuple

from wavetank.core.errors import BadInput
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.workloads import all_pod_sources
from wavetank.manifests.resource import Resource
from wavetank.model.identity_cache import memoize_last_call


class GeneratedSecret(NamedTuple):
    """The Secret ``name`` that ``source`` declares. ``keys`` is None if it may have any key."""

    source: Resource
    name: str
    keys: frozenset[str] | None


def _from_external_secret(source: Resource) -> Iterator[GeneratedSecret]:
    policy = source.get("spec.target.creationPolicy")
    template = "spec.target.template"
    keys = set(source.get(f"{template}.data", {}))
    allows_any_key = policy == "Merge" or source.get(f"{template}.templateFrom")
    if not keys or source.get(f"{template}.mergePolicy") == "Merge":
        keys |= {source.get(f"{each}.secretKey", "") for each in source.items("spec.data")}
        allows_any_key = allows_any_key or source.get("spec.dataFrom")
    if policy != "None" and not source.get("spec.target.manifest"):
        allows_any_key = allows_any_key or any("{" in str(each) for each in keys)
        name = source.get("spec.target.name", "") or source.name
        yield GeneratedSecret(source, name, None if allows_any_key else frozenset(map(str, keys)))


def _from_sealed_secret(source: Resource) -> Iterator[GeneratedSecret]:
    keys = {*source.get("spec.encryptedData", {}), *source.get("spec.template.data", {})}
    yield GeneratedSecret(source, source.name, frozenset(map(str, keys)) or None)


def _from_certificate(source: Resource) -> Iterator[GeneratedSecret]:
    keys = {"tls.crt", "tls.key", "ca.crt"}  # whether ca.crt is written depends on the issuer
    for store, extension in (("jks", "jks"), ("pkcs12", "p12")):
        if source.get(f"spec.keystores.{store}.create"):
            keys |= {f"keystore.{extension}", f"truststore.{extension}"}
    for each in source.items("spec.additionalOutputFormats"):
        keys.add("key.der" if source.get(f"{each}.type") == "DER" else "tls-combined.pem")
    yield GeneratedSecret(source, source.get("spec.secretName", ""), frozenset(keys))


def _from_secret_provider_class(source: Resource) -> Iterator[GeneratedSecret]:
    for each in source.items("spec.secretObjects"):
        keys = frozenset(source.get(f"{item}.key", "") for item in source.items(f"{each}.data"))
        yield GeneratedSecret(source, source.get(f"{each}.secretName", ""), keys)


def is_unmounted_provider_class(source: Resource, manifests: Manifests) -> bool:
    """Return whether the source is a SecretProviderClass that no pod mounts, so writes nothing."""
    return source.kind == "SecretProviderClass" and not any(
        mount.get("name") == volume.get("name")
        for each in all_pod_sources(manifests)
        if each.namespace == source.namespace
        for volume in each.spec.rest.get("volumes") or ()
        if source.name in ((volume.get("csi") or {}).get("volumeAttributes") or {}).values()
        for container in (*each.spec.init_containers, *each.spec.containers)
        for mount in container.rest.get("volumeMounts") or ()
    )


SECRET_SOURCES: dict[str, Callable[[Resource], Iterator[GeneratedSecret]]] = {
    "ExternalSecret.external-secrets.io": _from_external_secret,
    "SealedSecret.bitnami.com": _from_sealed_secret,
    "Certificate.cert-manager.io": _from_certificate,
    "SecretProviderClass.secrets-store.csi.x-k8s.io": _from_secret_provider_class,
}


@memoize_last_call
def generated_secrets(manifests: Manifests) -> dict[str, list[GeneratedSecret]]:
    """Return the declarations of each Secret, by a name such as ``Secret shop/db``.

    A resource with a field of the wrong type declares none, because a cluster rejects it.
    """
    found: dict[str, list[GeneratedSecret]] = {}
    for source in sorted(manifests.resources, key=lambda each: each.title):
        read = SECRET_SOURCES.get(source.qualified_kind)
        if read and not is_unmounted_provider_class(source, manifests):
            with suppress(BadInput):
                for each in read(source):
                    found.setdefault(f"Secret {source.namespace}/{each.name}", []).append(each)
    return found
