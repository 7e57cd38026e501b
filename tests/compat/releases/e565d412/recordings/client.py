"""The client of the stored sessions of ``serve``: creates a ConfigMap, reads it and deletes it."""

import json
import os
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

kubeconfig = json.loads(Path(os.environ["KUBECONFIG"]).read_text(encoding="utf-8"))
server = kubeconfig["clusters"][0]["cluster"]["server"]
maps = f"{server}/api/v1/namespaces/default/configmaps"
body = json.dumps({"metadata": {"name": "settings"}, "data": {"a": "1"}}).encode()
for method, url, data in (
    ("POST", maps, body),
    ("GET", f"{maps}/settings", None),
    ("GET", maps, None),
    ("DELETE", f"{maps}/settings", None),
):
    request = Request(url, data, {"Content-Type": "application/json"}, method=method)
    try:
        print(method, build_opener(ProxyHandler({})).open(request).status)
    except HTTPError as error:
        print(method, error.code)
