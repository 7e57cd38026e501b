"""Which servers count as the user's."""

import json

import pytest
import yaml

from tests.support.stand_ins import write_users_kubeconfig
from wavetank.core.servers.kubeconfigs import SERVED_EXTENSION, write_kubeconfig
from wavetank.stateful.guard.user_clusters import UserClusters, is_served


def clusters_of(home, **variables):
    return UserClusters([{"HOME": str(home), **variables}], ())


def test_every_kubeconfig_and_variable_counts(tmp_path):
    write_users_kubeconfig(tmp_path / ".kube/config", "https://a.test")
    write_users_kubeconfig(tmp_path / ".kube/staging.yaml", "b.test:6443")
    write_users_kubeconfig(
        tmp_path / ".kube/configs/c", "http://c.test", **{"proxy-url": "p.test:1"}
    )
    files = [write_users_kubeconfig(tmp_path / each, f"https://{each}.test") for each in "de"]
    found = clusters_of(
        tmp_path,
        KUBECONFIG=f"{files[0]}::{tmp_path / 'missing'}:{files[1]}",
        KUBERNETES_SERVICE_HOST="f.test",
        KUBERNETES_SERVICE_PORT="8443",
        HELM_KUBEAPISERVER="https://g.test",
        https_proxy="http://user:password@q.test:3128",
    )
    assert found.servers == {
        "a.test:443": "~/.kube/config",
        "b.test:6443": "~/.kube/staging.yaml",
        "c.test:80": "~/.kube/configs/c",
        "d.test:443": "KUBECONFIG",
        "e.test:443": "KUBECONFIG",
        "f.test:8443": "KUBERNETES_SERVICE_HOST",
        "g.test:443": "HELM_KUBEAPISERVER",
    }
    assert found.proxies == {"p.test:1", "q.test:3128"}


CONTENT = {"clusters": [None, {"cluster": {}}, {"cluster": {"server": "https://a.test"}}]}


@pytest.mark.parametrize(
    "content",
    [
        json.dumps(CONTENT, indent="\t").encode(),
        yaml.safe_dump(CONTENT).replace("\n", "\r\n").encode("utf-8-sig"),
        yaml.safe_dump(CONTENT).encode("utf-16"),
        f"---\n{yaml.safe_dump(CONTENT)}---\n".encode(),
    ],
    ids=["tabs", "windows", "powershell", "documents"],
)
def test_a_file_as_people_save_it(tmp_path, content):
    (tmp_path / "file").write_bytes(content)
    assert list(clusters_of(tmp_path, KUBECONFIG=str(tmp_path / "file")).servers) == ["a.test:443"]


@pytest.mark.parametrize("content", [b"", b"text", b"clusters: null", b"[", b"\xff\x00\x01"])
def test_another_file_has_no_cluster(tmp_path, content):
    (tmp_path / ".kube/cache").mkdir(parents=True)
    (tmp_path / ".kube/notes").write_bytes(content)
    assert not clusters_of(tmp_path).servers


def test_a_served_cluster_is_not_the_users(tmp_path):
    served = write_kubeconfig(tmp_path / "a", "https://127.0.0.1:9", extension=SERVED_EXTENSION)
    own = write_kubeconfig(tmp_path / "b", "https://127.0.0.1:10")
    found = clusters_of(
        tmp_path,
        KUBECONFIG=f"{served}:{own}",
        KUBERNETES_SERVICE_HOST="127.0.0.1",
        KUBERNETES_SERVICE_PORT="9",
    )
    assert list(found.servers) == ["127.0.0.1:10"]
    assert is_served(str(served)) and not is_served(f"{served}:{own}") and not is_served("")
