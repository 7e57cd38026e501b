"""What is injected into a test function, what a kill leaves, and how its claims are decided."""

import pytest

from tests.plugin.functions.projects import run_project

pytestmark = pytest.mark.costly

WEB = """\
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: shop:v1
        readinessProbe: {tcpSocket: {port: 8080}}
"""


def test_an_interrupt_ends_a_client_that_spins(tmp_path):
    source = """
        import signal

        def spin():
            while True:
                pass

        @pytest.fixture(scope="module")
        def interrupt():
            started = threading.Event()
            send = lambda: started.wait() and (time.sleep(0.1), os.kill(pid, signal.SIGINT))
            pid = os.getpid()
            threading.Thread(target=send, daemon=True).start()
            return started

        def test_spins(tank, interrupt):
            tank.concurrently(lambda: (interrupt.set(), spin()), pause=0)
        """
    assert "KeyboardInterrupt" in run_project(tmp_path, source).output


def test_fixtures_meet_no_injection_and_survive_a_kill(tmp_path):
    session = run_project(
        tmp_path,
        """
        from kubernetes import client, config

        config.load_kube_config()
        core = client.CoreV1Api()
        STATE = {"fixture": 0, "function": 0}
        NOTIFIED = across_runs([])

        def notify():
            NOTIFIED.append("really")

        @pytest.fixture
        def created(tank):
            STATE["fixture"] += 1
            core.create_namespaced_config_map("default", config_map("hits", n="0"))
            yield
            core.delete_namespaced_config_map("hits", "default")

        @pytest.fixture
        def ticks(tank, created):
            stop, seen = threading.Event(), []

            def tick():
                while not stop.wait(2):
                    name = f"tick-{len(seen)}"
                    seen.append(core.create_namespaced_config_map("default", config_map(name)))

            thread = threading.Thread(target=tick)
            thread.start()
            yield seen
            stop.set()
            thread.join()

        @pytest.mark.tank(lost_replies=True)
        def test_passed_lost_replies(tank, ticks):
            time.sleep(3)
            assert ticks

        @pytest.mark.tank(lost_replies=True)
        def test_failed_its_own_reply_is_lost(tank, created):
            core.create_namespaced_config_map("default", config_map("other"))

        @pytest.mark.tank(restart_after=5)
        def test_passed_kill(tank, ticks, tmp_path, monkeypatch):
            monkeypatch.setitem(globals(), "notify", lambda: None)
            assert STATE == {"fixture": 1, "function": 0}
            STATE["function"] += 1
            if (tmp_path / "began").exists():
                assert len(ticks) >= 2
            (tmp_path / "began").touch()
            core.patch_namespaced_config_map("hits", "default", {"data": {"n": "1"}})

        @pytest.fixture
        def mocked(monkeypatch):
            monkeypatch.setitem(globals(), "notify", lambda: None)

        @pytest.mark.tank(restart_after=5)
        def test_failed_stale_lock(tank, hits, tmp_path, mocked):
            lock = tmp_path / "lock"
            assert not lock.exists()
            lock.touch()
            try:
                add_one(tank)
            finally:
                notify()
                lock.unlink()

        @pytest.mark.tank(restart_after=5)
        def test_passed_its_own_threads_end(tank, hits, tmp_path):
            def count(name):
                for _ in range(3):
                    time.sleep(1)
                (tmp_path / name).touch()

            name = "second" if (tmp_path / "began").exists() else "first"
            (tmp_path / "began").touch()
            threading.Thread(target=count, args=[name], daemon=True).start()
            tank.kubectl.patch("configmap/hits", {"data": {"n": "1"}})
            assert not (tmp_path / "first").exists()

        @pytest.mark.tank(restart_after=5)
        async def test_failed_coroutine_counts_twice(tank, hits):
            await asyncio.sleep(1)
            add_one(tank)
            await asyncio.sleep(1)
            assert read(tank) == 1

        @pytest.fixture
        def charges():
            return []

        @pytest.mark.tank(restart_after=5)
        def test_failed_charges_twice(tank, hits, charges):
            if core.read_namespaced_config_map("hits", "default").data["n"] == "0":
                charges.append("charged")
                core.patch_namespaced_config_map("hits", "default", {"data": {"n": "1"}})
            assert len(charges) == 1

        HANDLED = []

        @pytest.fixture
        def controller(tank):
            def handle():
                time.sleep(1)
                HANDLED.append(1)
                time.sleep(1000)

            threading.Thread(target=handle, daemon=True).start()

        @pytest.mark.tank(restart_after=5)
        def test_passed_a_fixtures_thread_keeps_its_memory(tank, hits, controller):
            time.sleep(2)
            tank.kubectl.patch("configmap/hits", {"data": {"n": "1"}})
            assert HANDLED == [1]

        def test_passed_its_thread_ends_before_the_teardown(tank, mocked):
            threading.Thread(target=lambda: (time.sleep(3), notify())).start()

        def test_passed_no_finally_block_has_lost_its_mock():
            assert not NOTIFIED
        """,
    )
    session.assert_named_outcomes()
    assert "is killed" in session.reports["test_failed_stale_lock"]
    assert "is killed" in session.reports["test_failed_coroutine_counts_twice"]


def test_a_claim_holds_from_its_line_until_the_cluster_is_at_rest(tmp_path, monkeypatch):
    monkeypatch.delenv("WAVETANK_FULL_REPORTS")
    (tmp_path / "web.yaml").write_text(WEB)
    session = run_project(
        tmp_path,
        """
        pytestmark = pytest.mark.tank("web.yaml", vary=())

        def one_serves(state):
            assert state.serving_pods("web")

        def replicas(state):
            return state.get("Deployment", "web").spec.replicas

        @pytest.fixture
        def cleaned(tank):
            yield
            tank.kubectl.delete("deployment/web")
            tank.run_for(60)

        def test_passed_not_before_or_in_teardown(tank, cleaned):
            tank.kubectl.scale("web", 0)
            tank.run_for(60)
            tank.kubectl.scale("web", 1)
            assert tank.kubectl.rollout_status("web")
            tank.claim(one_serves)
            tank.claim(lambda state: replicas(state) == 1)

        def test_failed_after_the_function(tank):
            tank.claim(one_serves)
            tank.kubectl.scale("web", 0)

        def test_failed_second_of_a_loop(tank):
            for most in (5, 1):
                tank.claim(lambda state, most=most: replicas(state) <= most)
            try:
                tank.kubectl.scale("web", 2)
            except AssertionError:
                pass

        @pytest.mark.tank(faults={"crash_node": 1})
        def test_failed_only_a_claim(tank):
            tank.claim(requests_succeed("web", within=90))

        @pytest.mark.tank(faults={"crash_node": 1})
        def test_passed_in_time(tank):
            tank.claim(one_serves, within=400)

        @settings(max_examples=3)
        @given(most=st.sampled_from([400, 30]))
        @pytest.mark.tank(faults={"crash_node": 1})
        def test_failed_drawn_deadline(tank, most):
            tank.claim(requests_succeed("web", within=most))

        @pytest.fixture
        def keeper(tank):
            def keep():
                while True:
                    time.sleep(20)
                    if replicas(tank.state) != 1:
                        tank.kubectl.scale("web", 1)

            threading.Thread(target=keep, daemon=True).start()

        def test_passed_a_thread_repairs(tank, keeper):
            tank.claim(lambda state: replicas(state) == 1, within=30)
            tank.kubectl.scale("web", 0)

        def test_failed_too_late(tank, keeper):
            tank.claim(lambda state: replicas(state) == 1, within=10)
            tank.kubectl.scale("web", 0)

        def test_failed_no_bool(tank):
            tank.claim(lambda state: state.serving_pods("web"))

        def test_failed_none_is_no_verdict(tank):
            def is_zero(state):
                found = state.get("ConfigMap", "hits")
                return found and found.data["n"] == "0"

            tank.claim(is_zero)

        @pytest.mark.parametrize("claim", [requests_succeed("web")])
        def test_passed_claim_as_parameter(tank, claim):
            tank.kubectl.scale("web", 0)
            tank.run_for(60)
            tank.kubectl.scale("web", 1)
            assert tank.kubectl.rollout_status("web")
            tank.run_for(10)
            tank.claim(claim)

        def test_failed_race_after_the_function(tank, hits):
            for _ in range(2):
                threading.Thread(target=lambda: (time.sleep(1), add_one(tank)), daemon=True).start()
            tank.claim(lambda state: state.get("ConfigMap", "hits").data["n"] == "2", within=30)

        def test_failed_slow_thread(tank, hits):
            tank.claim(lambda state: state.get("ConfigMap", "hits").data["n"] == "0")
            threading.Thread(target=lambda: (time.sleep(300), add_one(tank))).start()

        def test_failed_forgotten(tank):
            requests_succeed("web")
            tank.run_for(1)

        class Guarded(RunbookMachine):
            __test__ = False

            @invariant()
            def small(self):
                assert replicas(self.state) < 3

            @rule()
            def grow(self):
                self.kubectl.scale("web", replicas(self.state) + 1)

        @pytest.mark.tank(machine=Guarded)
        def test_passed_only_the_function_calls_rules(tank):
            tank.grow()

        @pytest.mark.tank(machine=Guarded)
        def test_failed_inherited(tank):
            tank.grow()
            tank.grow()

        def test_failed_plain(tank_simulation):
            cluster = tank_simulation("web.yaml")
            cluster.claim(one_serves, within=30)
            cluster.kubectl.scale("web", 0)
        """,
        "-W",
        "ignore::RuntimeWarning",
    )
    session.assert_named_outcomes()
    reports = session.reports
    assert "one_serves held under crash_node" in session.output
    assert "one_serves is violated" in reports["test_failed_after_the_function"]
    assert "Cause:" in reports["test_failed_after_the_function"]
    assert "condition_2 is violated" in reports["test_failed_second_of_a_loop"]
    assert "complete: all 3 single faults" in session.output
    assert "loses power" in reports["test_failed_only_a_claim"]
    assert "play_on.py" not in reports["test_failed_only_a_claim"]
    assert "the limit is 30 s" in reports["test_failed_drawn_deadline"]
    assert "must assert, or return True or False" in reports["test_failed_no_bool"]
    assert "is never checked" in reports["test_failed_forgotten"]
    assert "the limit is 30 s" in reports["test_failed_plain"]
    assert not {"test_failed_no_bool", "test_failed_forgotten"} & set(session.traces)


def test_a_failed_claim_gets_a_verified_fix(tmp_path):
    (tmp_path / "web.yaml").write_text(WEB)
    source = """
        @pytest.mark.tank("web.yaml", vary=(), durations={"endpoints": 2})
        def test_failed_rollout(tank):
            tank.claim(requests_succeed("web"))
            tank.kubectl.set_image("web", "shop:v2")
        """
    report = run_project(tmp_path, source, "--tank-fix-seconds=200").reports["test_failed_rollout"]
    assert "preStop" in report.partition("Fix")[2]
    assert "the same test passes" in report


def test_a_plain_test_with_a_race_is_undecided(tmp_path):
    session = run_project(
        tmp_path,
        """
        from concurrent.futures import ThreadPoolExecutor

        class Counter(RunbookMachine):
            __test__ = False

            @procedure
            def clients(self):
                self.kubectl.create(config_map("hits", n="0"))
                self.concurrently(lambda: add_one(self), lambda: add_one(self))

            @procedure
            def pool(self):
                self.kubectl.create(config_map("hits", n="0"))
                with ThreadPoolExecutor(2) as pool:
                    list(pool.map(add_one, [self, self]))

            @procedure
            def in_turn(self):
                self.kubectl.create(config_map("hits", n="0"))
                thread = threading.Thread(target=add_one, args=[self])
                thread.start()
                thread.join()
                add_one(self)

        class Searched(RunbookMachine):
            @procedure
            def clients(self):
                self.concurrently(*[lambda: self.kubectl.create(config_map("hits"))] * 2)

        TestSearched = Searched.TestCase

        @pytest.mark.parametrize("name", ["clients", "pool"])
        def test_failed_race(tank_simulation, name):
            getattr(tank_simulation(machine=Counter), name)()

        def test_passed_no_race(tank_simulation):
            tank_simulation(machine=Counter).in_turn()

        def test_passed_beside_a_test_case(tank_simulation):
            tank_simulation(machine=Searched).clients()
        """,
        "-k",
        "not TestSearched",
    )
    session.assert_named_outcomes()
    assert "take the fixture tank" in session.reports["test_failed_race[pool]"]
    assert not session.traces


def test_the_wait_after_the_function_has_injection_points(tmp_path):
    source = """
        from wavetank import Behaviour, ControlPlaneConfig

        POD = {"restartPolicy": "Never", "containers": [{"name": "main", "image": "etl:1"}]}
        JOB = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "etl"}}
        ETL = {"etl:1": Behaviour(ends_after=40)}

        @pytest.mark.tank(behaviours=ETL, faults={"kill_pod": 1}, vary=())
        def test_failed_in_a_pod_that_starts_later(tank):
            tank.kubectl.create(JOB | {"spec": {"completions": 2, "template": {"spec": POD}}})
            phases = lambda state: [each.status.phase for each in state.objects("Pod")]
            tank.claim(lambda state: phases(state) != ["Succeeded", "Failed"])

        @pytest.mark.tank(
            control_plane=ControlPlaneConfig(hosts=3),
            user_operations=["snapshot_save", "snapshot_restore"],
            vary=(),
        )
        def test_failed_with_time_between_two_operations(tank):
            tank.claim(no_acknowledged_write_is_lost())
        """
    session = run_project(tmp_path, source)
    session.assert_named_outcomes()
    assert all("is violated" in each for each in session.reports.values())
