"""Shared by the cases: a reconcile loop that backs off as controller-runtime does. Not a case."""

import json
import os
import ssl
import sys
import time
from contextlib import suppress
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from pathlib import Path
from urllib.parse import urlsplit

SITES = "/apis/example.com/v1/sites"
CONFIG = json.loads(Path(os.environ["KUBECONFIG"]).read_bytes())
SCHEME, SERVER, PREFIX, *_ = urlsplit(CONFIG["clusters"][0]["cluster"]["server"])
TOKEN = (CONFIG.get("users") or [{}])[0].get("user", {}).get("token")


class Failed(Exception):
    pass


def request(method, path, body=None, allow=(), timeout=300):
    """Return the first JSON value of the answer, or None for a status code in `allow`."""
    if SCHEME == "https":  # the server is always the simulator, on loopback
        connection = HTTPSConnection(
            SERVER, timeout=timeout, context=ssl._create_unverified_context()
        )
    else:
        connection = HTTPConnection(SERVER, timeout=timeout)
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    headers = {"Content-Type": kind, **({"Authorization": f"Bearer {TOKEN}"} if TOKEN else {})}
    try:
        connection.request(
            method, PREFIX + path, None if body is None else json.dumps(body), headers
        )
        response = connection.getresponse()
        text = response.readline()
    except (OSError, HTTPException) as error:
        raise Failed(f"{method} {path}: {error}") from None
    finally:
        connection.close()
    if response.status in allow:
        return None
    if response.status >= 400:
        raise Failed(f"{method} {path}: {response.status} {text[:200]}")
    return json.loads(text or "{}")


def child(site, **fields):
    meta = site["metadata"]
    owner = {
        "apiVersion": "example.com/v1",
        "kind": "Site",
        "name": meta["name"],
        "uid": meta["uid"],
    }
    return {"metadata": {"name": meta["name"], "ownerReferences": [owner]}, **fields}


def under(site, api, plural):
    return f"{api}/namespaces/{site['metadata']['namespace']}/{plural}"


def path_of(site):
    return f"{under(site, '/apis/example.com/v1', 'sites')}/{site['metadata']['name']}"


def ensure(site, api, plural, **fields):
    """Create the child or patch it. A child of an earlier Site is an error, and so is retried."""
    wanted, collection = child(site, **fields), under(site, api, plural)
    path = f"{collection}/{site['metadata']['name']}"
    found = request("GET", path, allow=(404,))
    if found is None:
        request("POST", collection, wanted)
    else:
        request("PATCH", path, wanted)


def set_finalizers(site, names):
    meta = {"finalizers": names, "resourceVersion": site["metadata"]["resourceVersion"]}
    request("PATCH", path_of(site), {"metadata": meta}, allow=(404,))


def run(reconcile):
    """Reconcile all Sites when one changes, and after an error with a doubling delay."""
    delay = 0.005
    while True:
        version, wait = None, 300
        try:
            sites = request("GET", SITES)
            version = sites["metadata"]["resourceVersion"]
            for site in sites["items"]:
                reconcile(site)
            delay = 0.005
        except Failed as error:
            print("Reconciler error:", error, file=sys.stderr, flush=True)
            wait = delay = min(2 * delay, 1000)
        if version is None:
            time.sleep(wait)
            continue
        with suppress(Failed):
            request("GET", f"{SITES}?watch=true&resourceVersion={version}", timeout=wait)
