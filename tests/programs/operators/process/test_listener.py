"""The listener of a hunt answers only its program, unless a network namespace hides it."""

import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPConnection
from urllib.parse import urlsplit
from urllib.request import ProxyHandler, Request, build_opener

import pytest

from tests.support.clock import HANG_SECONDS
from wavetank.http_api.handler import ServerResponse
from wavetank.programs.processes.listener import HttpListener


def echo(talk, request):
    talk.answer(ServerResponse(200, json.dumps([request.target, request.headers]).encode()))


@pytest.fixture
def listener():
    with closing(HttpListener(echo)) as listener:
        listener.proxy = echo
        yield listener


def while_polling(listener, work):
    with ThreadPoolExecutor() as pool:
        result = pool.submit(work)
        while not result.done():
            listener.poll(0.01)
    return result.result()


def get(listener, target):
    def send():
        with closing(HTTPConnection(urlsplit(listener.url).netloc, timeout=HANG_SECONDS)) as client:
            client.request("GET", target)
            response = client.getresponse()
            return response.status, json.load(response)

    return while_polling(listener, send)


def test_the_api_needs_the_secret_path_which_the_handler_never_sees(listener):
    assert get(listener, "/api/v1/secrets")[0] == 401
    code, (target, _) = get(listener, urlsplit(listener.url).path + "/api/v1/secrets?watch=1")
    assert (code, target) == (200, "/api/v1/secrets?watch=1")


def test_the_proxy_needs_its_password_which_a_mock_never_sees(listener, monkeypatch):
    assert get(listener, "http://127.0.0.1/")[0] == get(listener, "api/v1/secrets")[0] == 407
    monkeypatch.setattr("urllib.request.proxy_bypass", lambda host: False)
    opener = build_opener(ProxyHandler({"http": listener.proxy_url}))
    request = Request(f"http://{urlsplit(listener.url).netloc}/mock")
    with while_polling(listener, lambda: opener.open(request, timeout=HANG_SECONDS)) as response:
        target, headers = json.load(response)
    assert target == request.full_url and "proxy-authorization" not in headers


def test_an_isolated_listener_has_a_plain_address():
    with closing(HttpListener(echo, is_isolated=True)) as listener:
        assert not urlsplit(listener.url).path and listener.proxy_url == listener.url
        assert get(listener, "/version")[0] == 200
