"""Example operator process: keeps a ConfigMap and a Service for each Queue.

    cd examples/process_operator
    wavetank hunt --operator manifests -- python3 queues.py
    wavetank hunt --operator manifests -- python3 queues.py --fixed

Without ``--fixed``, it creates the Service only together with the ConfigMap. It retries failed
requests, but a crash between the two writes loses the Service, and a deleted one is not restored.
It needs no library.
"""

import json
import os
import sys
import time
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

QUEUES = "/apis/example.com/v1/queues"

KUBECONFIG = json.loads(Path(os.environ["KUBECONFIG"]).read_bytes())
SERVER = urlsplit(KUBECONFIG["clusters"][0]["cluster"]["server"])


def request(method: str, path: str, body: Any = None) -> Any:
    """Send a request until the API server handles it. Return the first JSON value in its answer."""
    while True:
        connection = HTTPConnection(SERVER.netloc)
        try:
            data = None if body is None else json.dumps(body)
            headers = {"Content-Type": "application/json"}
            connection.request(method, SERVER.path + path, data, headers)
            response = connection.getresponse()
            if response.status < 500 and response.status != 429:
                return json.loads(response.readline() or "{}")
        except (OSError, HTTPException) as error:
            print(error, file=sys.stderr)
        finally:
            connection.close()
        time.sleep(0.05)


def reconcile(queue: Any) -> None:
    """Create or update the objects of one Queue."""
    name, uid = queue["metadata"]["name"], queue["metadata"]["uid"]
    base = f"/api/v1/namespaces/{queue['metadata']['namespace']}"
    owner = {"apiVersion": "example.com/v1", "kind": "Queue", "name": name, "uid": uid}
    metadata = {"name": name, "ownerReferences": [owner]}
    settings = {"metadata": metadata, "data": {"size": str(queue["spec"]["size"])}}
    service = {"metadata": metadata, "spec": {"ports": [{"port": 5672}]}}

    is_new = request("GET", f"{base}/configmaps/{name}").get("code") == 404
    if is_new:
        request("POST", f"{base}/configmaps", settings)
    else:
        request("PUT", f"{base}/configmaps/{name}", settings)
    if is_new or "--fixed" in sys.argv:
        request("POST", f"{base}/services", service)


def main() -> None:
    """Reconcile all Queues whenever one changes, and once a second."""
    while True:
        queues = request("GET", QUEUES)
        for queue in queues["items"]:
            reconcile(queue)
        version = queues["metadata"]["resourceVersion"]
        request("GET", f"{QUEUES}?watch=true&timeoutSeconds=1&resourceVersion={version}")


if __name__ == "__main__":
    main()
