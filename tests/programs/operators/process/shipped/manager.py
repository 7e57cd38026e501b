"""An operator that depends on its Pod. It copies what it got into a ConfigMap for each Site."""

import json
import os
import socket
import ssl
import sys
import threading
from base64 import b64encode
from http.client import HTTPConnection, HTTPSConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import urlsplit

FLAGS = dict(word.split("=") for word in sys.argv[1:])
ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
IS_ISOLATED = "KUBERNETES_SERVICE_HOST" in os.environ
CORE, SITES = "/api/v1/namespaces/system", "/apis/example.com/v2/namespaces/system/sites"


def request(method, path, body=None):
    if IS_ISOLATED:
        context = ssl.create_default_context(cafile=ACCOUNT / "ca.crt")
        address = "{KUBERNETES_SERVICE_HOST}:{KUBERNETES_SERVICE_PORT}".format_map(os.environ)
        connection = HTTPSConnection(address, context=context)
    else:
        config = json.loads(Path(os.environ["KUBECONFIG"]).read_bytes())
        server = urlsplit(config["clusters"][0]["cluster"]["server"])
        connection = HTTPConnection(server.netloc)
        path = server.path + path
    kind = "merge-patch+json" if method == "PATCH" else "json"
    headers = {"Content-Type": f"application/{kind}"}
    connection.request(method, path, body and json.dumps(body), headers)
    return connection.getresponse()


class Webhook(BaseHTTPRequestHandler):
    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        asked = review.pop("request")
        if self.path.startswith("/convert"):
            objects = [o | {"apiVersion": asked["desiredAPIVersion"]} for o in asked["objects"]]
            response = {"result": {"status": "Success"}, "convertedObjects": objects}
        else:  # the API server must answer while it waits for this webhook
            size = json.load(request("GET", f"{CORE}/configmaps/defaults"))["data"]["size"]
            field = asked["operation"].lower()
            patch = json.dumps([{"op": "add", "path": f"/spec/{field}", "value": size}])
            response = {"allowed": True, "patchType": "JSONPatch"}
            response["patch"] = b64encode(patch.encode()).decode()
        self.send_response(200)
        self.end_headers()
        response["uid"] = asked["uid"]
        self.wfile.write(json.dumps(review | {"response": response}).encode())


def serve():
    context, folder = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), FLAGS["--certificates"]
    context.load_cert_chain(f"{folder}/tls.crt", f"{folder}/tls.key")
    server = ThreadingHTTPServer(("127.0.0.1", int(FLAGS.get("--port", 19443))), Webhook)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    server.serve_forever()


def reconcile(site):
    data = {
        "version": site["apiVersion"],
        "image": FLAGS["--image"],
        "password": str(os.environ["SITE_PASSWORD"] == "correct-horse"),
        "pod": str(request("GET", f"{CORE}/pods/{os.environ['SITE_POD']}").status),
        "secrets": str(request("GET", f"{CORE}/secrets").status),
    }
    if IS_ISOLATED:
        is_named = socket.gethostname() == os.environ["SITE_POD"]
        files = (ACCOUNT / "namespace").read_text(), Path("/etc/sites/size").read_text()
        data["isolated"] = " ".join((str(is_named), *files))
    owner = {key: site[key] for key in ("apiVersion", "kind")} | {"blockOwnerDeletion": True}
    owner |= {key: site["metadata"][key] for key in ("name", "uid")}
    request("PATCH", f"{SITES}/home", {"metadata": {"labels": {"seen": "true"}}}).read()
    metadata = {"name": "home", "ownerReferences": [owner]}
    request("POST", f"{CORE}/configmaps", {"metadata": metadata, "data": data}).read()


threading.Thread(target=serve, daemon=True).start()
while True:
    for line in request("GET", f"{SITES}?watch=true"):
        if (event := json.loads(line))["type"] == "ADDED":
            reconcile(event["object"])
