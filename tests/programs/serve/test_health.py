"""The health endpoints answer with the texts of kube-apiserver 1.34.3."""

import pytest

from wavetank.http_api.handler import IncomingRequest, handle_request
from wavetank.programs.serve.cluster import empty_cluster_config
from wavetank.programs.serve.session import Session


@pytest.fixture(scope="module")
def get():
    session = Session(empty_cluster_config())

    def get(target, accept="*/*"):
        response = handle_request(session, IncomingRequest("GET", target, {"accept": accept}))
        assert response.content_type == "text/plain; charset=utf-8"
        return response.code, response.content.decode()

    return get


@pytest.mark.parametrize("endpoint", ["healthz", "livez", "readyz"])
def test_verbose_lists_the_checks_that_each_have_a_path(get, endpoint):
    code, text = get(f"/{endpoint}?verbose")
    *lines, last, end = text.split("\n")
    assert (code, last, end) == (200, f"{endpoint} check passed", "")
    assert lines[:3] == ["[+]ping ok", "[+]log ok", "[+]etcd ok"]
    assert ("[+]shutdown ok" in lines) == (endpoint == "readyz")
    for line in lines:
        assert get(f"/{endpoint}/{line.removeprefix('[+]').removesuffix(' ok')}") == (200, "ok")


@pytest.mark.parametrize("target", ["/readyz", "/livez?exclude=none", "/healthz/ping?verbose"])
def test_other_passes_are_one_word_whatever_the_client_accepts(get, target):
    assert get(target, accept="text/plain") == (200, "ok")


@pytest.mark.parametrize("path", ["/readyz/none", "/readyz/", "/readyz/ping/", "/livez/shutdown"])
def test_an_unknown_check_is_not_found(get, path):
    assert get(path) == (404, "404 page not found\n")


def test_exclusions_are_listed_and_unknown_ones_get_a_warning(get):
    lines = get("/readyz?verbose=0&exclude=etcd&exclude=zz&exclude=log,ping")[1].splitlines()
    assert lines[:3] == ["[+]ping ok", "[+]log ok", "[+]etcd excluded: ok"]
    assert lines[-2:] == [
        'warn: some health checks cannot be excluded: no matches for "log,ping","zz"',
        "readyz check passed",
    ]
