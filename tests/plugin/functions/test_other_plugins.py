"""Test functions that take ``tank``, with the plugins that users have.

``make test-newest`` installs those that the development tools lack.
"""

import pytest

from tests.plugin.functions.projects import run_project

pytestmark = pytest.mark.slow

ASYNC_FIXTURES = """
    from kubernetes_asyncio import client

    @pytest.fixture
    async def api(tank):
        async with client.ApiClient(client.Configuration(host=tank.api_url)) as connection:
            api = client.CoreV1Api(connection)
            await api.create_namespaced_config_map("default", config_map("hits", n="0"))
            yield api
            await api.delete_namespaced_config_map("hits", "default")

    async def add(api):
        seen = await api.read_namespaced_config_map("hits", "default")
        seen.data["n"] = str(int(seen.data["n"]) + 1)
        seen.metadata.resource_version = None
        await api.replace_namespaced_config_map("hits", "default", seen)

    async def test_failed_gather(tank, api):
        await asyncio.gather(add(api), add(api))
        assert read(tank) == 2

    @given(st.integers(1, 2))
    async def test_passed_in_turn(tank, api, times):
        began = time.time()
        for _ in range(times):
            await add(api)
        await asyncio.sleep(100)
        assert read(tank) == times and time.time() - began >= 100

    @pytest.fixture
    async def keeper(tank, api):
        async def keep():
            while True:
                await asyncio.sleep(20)
                if read(tank) == 0:
                    await add(api)

        task = asyncio.create_task(keep())
        yield
        task.cancel()

    async def test_passed_a_task_goes_on(tank, keeper):
        tank.claim(lambda state: state.get("ConfigMap", "hits").data["n"] == "1", within=30)

    async def test_failed_too_late(tank, keeper):
        tank.claim(lambda state: state.get("ConfigMap", "hits").data["n"] == "1", within=10)

    @pytest.mark.tank(lost_replies=True)
    async def test_passed_a_task_meets_no_injection(tank, keeper):
        await asyncio.sleep(30)
        assert read(tank) == 1
        tank.kubectl.create(config_map("other"))

    @pytest.mark.tank(restart_after=5)
    async def test_failed_a_kill_repeats_a_write(tank, api):
        await add(api)
        await api.list_namespaced_config_map("default")
        assert read(tank) == 1

    async def beat(beats):
        while True:
            await asyncio.sleep(1)
            beats.append(asyncio.current_task())

    @pytest.fixture
    async def ticks(tank):
        ticks = []
        task = asyncio.create_task(beat(ticks))
        yield ticks
        task.cancel()

    @pytest.fixture
    def events():
        return []

    @pytest.mark.tank(restart_after=5)
    async def test_passed_a_kill_ends_only_the_tasks_of_the_test(tank, api, ticks, events):
        assert not events
        assert len(ticks) == 0 or len(ticks) >= 4
        async with asyncio.TaskGroup() as group:
            beating = group.create_task(beat(events))
            try:
                await api.patch_namespaced_config_map("hits", "default", {"data": {"n": "1"}})
                tank.kubectl.patch("configmap/hits", {"data": {"n": "2"}})
                await api.create_namespaced_config_map("default", config_map(f"c{len(ticks)}"))
            finally:
                events.append("finally")
                beating.cancel()
        assert read(tank) == 2

    async def test_passed_afterwards():
        await asyncio.sleep(0)
"""


@pytest.mark.costly
@pytest.mark.parametrize(
    "plugin, options",
    [
        ("anyio", "-p no:asyncio -o anyio_mode=auto"),
        ("pytest_asyncio", "-o asyncio_mode=auto -o asyncio_default_fixture_loop_scope=function"),
    ],
)
def test_asynchronous_fixtures(tmp_path, plugin, options):
    pytest.importorskip(plugin)
    session = run_project(tmp_path, ASYNC_FIXTURES, *options.split())
    session.assert_named_outcomes()
    assert len(session.traces) == 3


def test_a_loop_that_outlasts_the_test_is_refused(tmp_path):
    pytest.importorskip("pytest_asyncio")
    source = """
        @pytest.fixture
        async def name(tank):
            return "web"

        async def test_failed_wide_loop(tank, name): ...
        """
    scopes = [f"asyncio_default_{each}_loop_scope=module" for each in ("fixture", "test")]
    options = [part for each in ("asyncio_mode=auto", *scopes) for part in ("-o", each)]
    session = run_project(tmp_path, source, *options)
    assert 'set loop_scope="function"' in session.reports["test_failed_wide_loop"]
    assert not session.traces


def test_pytest_mock(tmp_path):
    pytest.importorskip("pytest_mock")
    source = """
        def notify():
            raise RuntimeError("tests must replace this")

        def test_passed_mocker(tank, hits, mocker):
            sent = mocker.patch(f"{__name__}.notify")
            tank.concurrently(*[lambda: (add_one(tank), notify())] * 2, pause=0)
            assert sent.call_count == 2

        def test_failed_in_a_future_that_nobody_reads(tank, hits, mocker):
            from concurrent.futures import ThreadPoolExecutor
            sent = mocker.Mock()
            sent(add_one(tank))
            with ThreadPoolExecutor(1) as pool:
                pool.submit(lambda: sent.assert_called_with("other"))

        def test_passed_if_the_test_catches_it(tank, hits, mocker):
            add_one(tank)
            try:
                mocker.Mock().assert_called_once()
            except Exception:
                assert read(tank) == 1
        """
    run_project(tmp_path, source).assert_named_outcomes()


@pytest.mark.costly
def test_xdist(tmp_path):
    pytest.importorskip("xdist")
    source = """
        def test_failed_race(tank, hits):
            tank.concurrently(lambda: add_one(tank), lambda: add_one(tank))
            assert read(tank) == 2

        def test_error_fixture(tank, hits, request, broken): ...

        @pytest.fixture
        def broken(tank):
            raise RuntimeError("a typo")
        """
    session = run_project(tmp_path, source, "-n", "1")
    session.assert_named_outcomes()
    assert session.traces == ["test_failed_race"]
