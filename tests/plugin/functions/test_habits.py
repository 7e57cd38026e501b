"""pytest's habits in a test function that takes ``tank``. It also runs on the oldest pytest."""

import pytest

from tests.plugin.functions.projects import run_project

pytestmark = pytest.mark.costly


def test_outcomes_and_mistakes(tmp_path):
    session = run_project(
        tmp_path,
        """
        import unittest
        from unittest import mock

        def test_passed_in_an_empty_cluster(tank: Tank):
            assert isinstance(tank, Tank) and len(tank.state.objects("Node")) == 3
            assert tank.state.get("Deployment", "web") is None

        def test_passed_raises(tank):
            with pytest.raises(KeyError):
                {}["missing"]

        def test_skipped_by_call(tank):
            pytest.skip("not today")

        @pytest.fixture
        def absent(tank):
            pytest.skip("not here")

        def test_skipped_by_fixture(absent): ...

        @pytest.mark.xfail(strict=True)
        def test_xfailed_by_mark(tank):
            assert tank.state.get("ConfigMap", "missing")

        def test_xfailed_by_call(tank):
            pytest.xfail("known")

        def test_failed_by_call(tank):
            pytest.fail("wrong")

        @pytest.mark.tank(lost_reply=True)
        def test_error_unknown_option(tank): ...

        @pytest.mark.tank(restart_after="5s")
        def test_error_wrong_value(tank): ...

        @pytest.mark.tank(machine=EtcdMachine, manifests="k8s")
        def test_error_option_of_another_class(tank): ...

        @pytest.mark.tank(lost_replies=True)
        def test_error_mark_alone(): ...

        @pytest.fixture
        def broken(hits):
            raise RuntimeError("a typo")

        def test_error_in_fixture(broken): ...

        @pytest.fixture
        def exiting(tank):
            raise SystemExit(0)

        def test_error_exit_in_fixture(exiting): ...

        @pytest.fixture
        def screenshot(request):
            yield
            assert not request.node.rep_call.failed

        def test_error_in_teardown(tank, screenshot): ...

        @pytest.fixture
        def late_claim(tank):
            yield
            tank.claim(lambda state: False, within=30)

        def test_failed_claim_in_teardown(late_claim): ...

        @mock.patch("os.getlogin")
        @given(st.booleans())
        def test_error_decorator_above_given(login, tank, flag): ...

        @pytest.mark.tank(restart_after=5)
        @mock.patch("os.getlogin")
        def test_error_patch_and_kill(login, tank): ...

        @pytest.fixture(scope="module")
        def wide(tank): ...

        def test_error_scope(wide): ...

        class Old(unittest.TestCase):
            @pytest.mark.usefixtures("tank")
            def test_error_unittest(self): ...

        def test_passed_after_those(tank, hits):
            assert read(tank) == 0
        """,
    )
    session.assert_named_outcomes()
    assert session.traces == ["test_failed_by_call"]
    assert "did you mean 'lost_replies'" in session.reports["test_error_unknown_option"]
    assert "test_project.py:" in session.reports["test_error_unknown_option"]
    assert "does not take the fixture tank" in session.reports["test_error_mark_alone"]
    assert 'raise RuntimeError("a typo")' in session.reports["test_error_in_fixture"]


def test_fixtures_belong_to_one_run_unless_they_are_wider(tmp_path):
    session = run_project(
        tmp_path,
        """
        EVENTS = across_runs([])
        FOLDERS = across_runs(set())

        @pytest.fixture(scope="module")
        def wide():
            EVENTS.append("wide")
            return time.time()

        @pytest.fixture(scope="session")
        def late():
            EVENTS.append("late")
            return time.time()

        @pytest.fixture
        def narrow(tank, hits, wide, request):
            assert time.time() < wide <= request.getfixturevalue("late")  # they have real clocks
            EVENTS.append("set up")
            yield
            assert tank.kubectl.delete("configmap/hits")
            EVENTS.append("torn down")

        class TestRace:
            def setup_method(self):
                self.done = []

            @pytest.mark.parametrize("clients", [1, 2])
            def test_passed_new(self, tank, narrow, clients, tmp_path, caplog, capsys, monkeypatch):
                assert not (list(tmp_path.iterdir()) or caplog.records or "STAGE" in os.environ)
                FOLDERS.add(tmp_path)
                (tmp_path / "file").touch()
                monkeypatch.setenv("STAGE", "test")

                def work():
                    tank.kubectl.patch("configmap/hits", {"data": {"n": "1"}})
                    logging.warning("done")
                    print(os.environ["STAGE"])
                    self.done.append(1)

                tank.concurrently(*[work] * clients, pause=0)
                assert len(self.done) == len(caplog.records) == clients
                assert capsys.readouterr().out == "test\\n" * clients

        def test_failed_lost_update(tank, narrow):
            tank.concurrently(lambda: add_one(tank), lambda: add_one(tank))
            assert read(tank) == 2

        def test_passed_afterwards():
            assert EVENTS.count("wide") == EVENTS.count("late") == 1
            assert EVENTS.count("set up") == EVENTS.count("torn down") > 10
            assert len(FOLDERS) == 2 and "STAGE" not in os.environ
        """,
    )
    session.assert_named_outcomes()
    report = session.reports["test_failed_lost_update"]
    assert "is overtaken" in report
    assert "kubectl.delete" not in report


def test_marks_merge_and_a_projects_own_fixture_wins(tmp_path):
    session = run_project(
        tmp_path,
        """
        pytestmark = pytest.mark.tank(config=KubeConfig(), vary=(), within=5)

        def test_passed_without_the_fixture(): ...

        @pytest.mark.tank(within=20)
        class TestDeadlines:
            def test_passed_of_the_class(self, tank):
                assert tank.state.get("Deployment", "web")
                time.sleep(10)

            @pytest.mark.tank(within=8)
            def test_failed_of_the_function(self, tank):
                time.sleep(10)

        @pytest.mark.tank(within=5)
        class TestShorter(TestDeadlines):
            test_passed_of_the_class = test_failed_of_the_function = None

            def test_failed_of_the_subclass(self, tank):
                time.sleep(10)

        @pytest.mark.tank(within=20)
        @pytest.mark.parametrize("case", [pytest.param(1, marks=pytest.mark.tank(within=5))])
        def test_failed_of_the_parameter(tank, case):
            time.sleep(10)

        @pytest.fixture(scope="module")
        def table():
            return {"began": time.time()}

        class TestOverride:
            @pytest.fixture
            def table(self, tank, table):
                return dict(table, rows=[])

            def test_passed_in_each_run(self, tank, table):
                table["rows"].append(1)
                tank.run_for(1)
                assert table["rows"] == [1] and table["began"] > time.time()

        @pytest.fixture
        def slow(tank):
            time.sleep(60)
            yield
            time.sleep(60)

        def test_passed_fixtures_take_none_of_that_time(slow):
            time.sleep(1)

        class TestOwn:
            @pytest.fixture
            def tank(self):
                return "of water"

            def test_passed_once(self, tank):
                assert tank == "of water"

        class TestExtended:
            @pytest.fixture
            def tank(self, tank):
                tank.kubectl.create(config_map("hits", n="7"))
                return tank

            def test_passed_searched(self, tank):
                assert read(tank) == 7
        """,
    )
    session.assert_named_outcomes()
    assert "within=8" in session.reports["TestDeadlines::test_failed_of_the_function"]


def test_hypothesis_supplies_arguments(tmp_path):
    session = run_project(
        tmp_path,
        """
        @settings(max_examples=3)
        @given(target=st.integers(1, 3))
        def test_failed_drawn(tank, hits, target):
            add_one(tank)
            assert target != 3

        class TestExamples:
            @settings(max_examples=2)
            @example(123456)
            @given(st.integers(0, 1))
            def test_failed_explicit(self, tank, number):
                assert isinstance(self, TestExamples) and number != 123456

            @staticmethod
            @given(st.just(1))
            def test_passed_static(tank, number):
                assert number == 1

        @settings(max_examples=2)
        def test_passed_only_settings(tank, hits):
            add_one(tank)

        @given(st.booleans())
        async def test_passed_coroutine(tank, flag):
            began = time.time()
            await asyncio.sleep(100)
            assert round(time.time() - began) == 100
        """,
    )
    session.assert_named_outcomes()
    assert "123456" in session.reports["TestExamples::test_failed_explicit"]
