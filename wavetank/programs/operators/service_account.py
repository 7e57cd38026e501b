"""The files of the operator's service account. No server reads the token: it knows who asks."""

from __future__ import annotations

from functools import cache

from wavetank.http_api.tokens import TokenIssuer
from wavetank.programs.operators.process import certificates

SERVICE_ACCOUNT_DIR = "/var/run/secrets/kubernetes.io/serviceaccount"
SERVICE_ACCOUNT_NOTE = "supplied: the service account's token, ca.crt and namespace in {}"


@cache
def service_account_token() -> bytes:
    """Return a token in the usual form."""
    return TokenIssuer().for_administrator().encode()


def service_account_contents(namespace: str) -> dict[str, bytes]:
    """Return the content of each file."""
    authority = certificates.ca_certificate_pem()
    return {"token": service_account_token(), "ca.crt": authority, "namespace": namespace.encode()}
