"""Machines with an address, and a client of plain HTTP that is quicker than any library."""

import json
from base64 import b64decode, b64encode
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from urllib.parse import urlsplit

from tests.stateful.concurrency import machines
from wavetank import KubeConfig

CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"


@contextmanager
def open_response(url, method, path, body=None, timeout=None):
    connection = HTTPConnection(urlsplit(url).netloc, timeout=timeout)
    media_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
    text = body if isinstance(body, str | None) else json.dumps(body)
    with closing(connection):
        connection.request(method, path, text, {"Content-Type": media_type})
        with connection.getresponse() as response:
            yield response


def request(url, method, path, body=None, timeout=None):
    """Return the status and the JSON body, or else the text."""
    with open_response(url, method, path, body, timeout) as response:
        text = response.read().decode()
        return response.status, json.loads(text) if text.startswith("{") else text


class Kube(machines.Kube):
    config = KubeConfig()

    def send(self, method, path, body=None, timeout=None):
        return request(self.api_url, method, path, body, timeout)

    def write(self, value, timeout=None):
        return self.send("PATCH", f"{CONFIG_MAPS}/a", {"data": {"n": value}}, timeout)[0]

    def stored(self):
        return self.state.get("ConfigMap", "a").data["n"]

    def prepare(self):
        """Create the ConfigMap, even if a request is lost. Return its resourceVersion."""
        while (found := self.state.get("ConfigMap", "a")) is None:
            self.kubectl.create(machines.config_map("a", n="0"))
        return found.metadata.resource_version

    def watch(self, version, seconds=10):
        """Yield the events of the ConfigMaps after this version."""
        path = f"{CONFIG_MAPS}?watch=true&resourceVersion={version}&timeoutSeconds={seconds}"
        with open_response(self.api_url, "GET", path) as response:
            if response.status == 200:
                yield from map(json.loads, response)


def encoded(text):
    return b64encode(text.encode()).decode()


class Etcd(machines.Etcd):
    @property
    def port(self):
        return urlsplit(self.etcd_url).port

    def post(self, path, timeout=None, **message):
        return request(self.etcd_url, "POST", f"/v3/{path}", message, timeout)

    def put(self, key, value, timeout=None):
        return self.post("kv/put", timeout, key=encoded(key), value=encoded(value))[0]

    def get(self, key, **options):
        kvs = self.post("kv/range", key=encoded(key), **options)[1].get("kvs", ())
        return "".join(b64decode(each["value"]).decode() for each in kvs)
