"""Which changes count as configuring a machine class."""

import time
from concurrent import futures
from concurrent.futures import thread

import pytest

from wavetank.stateful import KubeMachine, requests_succeed
from wavetank.stateful.traces.machine_inputs import changed_input, inputs_of


class Unready(list):
    def __iter__(self):
        raise RuntimeError("not configured")


@pytest.fixture
def shop(tmp_path):
    class Shop(KubeMachine):
        manifests = str(tmp_path)
        answers = requests_succeed("web")
        others = (requests_succeed("db"),)

        def pause(self):
            time.sleep(1)

    yield Shop
    Shop.setup_state()  # an unused claim warns


def test_preparing_a_class_for_its_first_test_changes_nothing(shop):
    before = inputs_of(shop)
    shop.setup_state()
    shop.TestCase()
    assert changed_input(before, inputs_of(shop)) == ""


def test_a_patched_library_function_is_a_change(shop, monkeypatch):
    before = inputs_of(shop)
    monkeypatch.setattr(time, "sleep", print)
    assert changed_input(before, inputs_of(shop)) == "time.sleep"


def import_on_first_use(name):
    if name != "ThreadPoolExecutor":
        raise AttributeError(name)
    futures.ThreadPoolExecutor = thread.ThreadPoolExecutor
    return thread.ThreadPoolExecutor


@pytest.mark.parametrize("has_keyword", [True, False])
def test_a_name_that_a_library_imports_lazily_is_a_change_only_if_patched(monkeypatch, has_keyword):
    class Pooled(KubeMachine):
        def pool(self):
            return futures.ThreadPoolExecutor()

    class ThreadPoolExecutor:
        pass

    monkeypatch.delitem(vars(futures), "ThreadPoolExecutor")
    if has_keyword:
        exec("lazy from .thread import ThreadPoolExecutor", vars(futures))
    else:
        monkeypatch.setitem(vars(futures), "__getattr__", import_on_first_use)
    before = inputs_of(Pooled)
    assert futures.ThreadPoolExecutor is vars(futures)["ThreadPoolExecutor"]
    assert changed_input(before, inputs_of(Pooled)) == ""
    monkeypatch.setattr(futures, "ThreadPoolExecutor", ThreadPoolExecutor)
    assert changed_input(before, inputs_of(Pooled)) == "concurrent.futures.ThreadPoolExecutor"


def test_a_written_manifest_is_a_change(shop, tmp_path):
    before = inputs_of(shop)
    (tmp_path / "web.yaml").write_text("")
    assert changed_input(before, inputs_of(shop)) == "the manifests"


def test_an_object_that_cannot_be_read_yet_is_compared_by_identity():
    class Lazy(KubeMachine):
        delays = Unready()

    before = inputs_of(Lazy)
    Lazy.delays = Unready()
    assert changed_input(before, inputs_of(Lazy)) == "Lazy.delays"
