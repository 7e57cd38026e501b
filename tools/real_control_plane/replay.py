"""Play a scenario as a plain test, with public names only, and record it as a real run is."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from itertools import product, zip_longest

import yaml

from tools.real_control_plane import steps, summary
from tools.real_control_plane.player import compare_view
from tools.real_control_plane.recording import Event, Recording
from tools.real_control_plane.scenario import Before, Scenario
from tools.real_control_plane.simulated_nodes import manifests_of
from tools.real_control_plane.simulated_probes import CONTROLLERS, SimulatedProbes
from wavetank import ControlPlaneConfig
from wavetank.stateful import EtcdAnswer, FullMachine

CORRUPTION_CHECK_SECONDS = 7
"""How long a restored member waits for each peer at its start. The model has no such check."""

OBSERVED_SECONDS = 45
"""For how long after its last step a run is compared, if the real one never became steady."""

_QUOTA_BYTES = 4 * 2**20
_FILLER_BYTES = 2**20
_MANAGER_CONTROLLERS = (CONTROLLERS["manager"], "node-lifecycle-controller")
"""Those whose work the probes observe."""

Fault = tuple[str | int, ...]


def simulate(
    scenario: Scenario, recording: Recording, start: Callable[..., FullMachine]
) -> Recording:
    """Return the model's run from the recording's start.

    ``start`` takes the text of the manifests, and a machine's options.
    """
    routes = {f"n{node}": f"cp{host}" for node, host in enumerate(recording.before.routes, 1)}
    topology = ControlPlaneConfig(
        hosts=scenario.hosts, etcd=scenario.topology, quota=str(_QUOTA_BYTES), routes=routes
    )
    manifests = yaml.safe_dump_all(manifests_of(scenario))
    cluster = start(manifests, machine=FullMachine, control_plane=topology)
    _arrange(cluster, scenario, recording.before)
    player = _Player(cluster, scenario, recording)
    probes = player.probes
    step_times = []
    ends = [*recording.step_times[1:], 0]
    for step, end in zip_longest(scenario.steps, ends, fillvalue=0):
        if isinstance(step, steps.Start):  # it waits for the exit of a process that is stopping
            probes.run_to(end)
        step_times.append(float(probes.now))
        if isinstance(step, steps.Wait):
            probes.run_to(end or probes.now + step.seconds)
        else:
            player.play(step)
    compared = recording.seconds
    if recording.events_matching("is not steady"):
        compared = min(compared, probes.now + OBSERVED_SECONDS)
    probes.run_to(min(compared, probes.now + 3))
    while probes.now < compared and not probes.is_steady():
        probes.run_to(probes.now + 1)

    samples, end = probes.samples(), probes.now
    writes = summary.writes_between(samples, -1, end)
    stored = player.stored()
    return replace(
        recording,
        seconds=compared,
        acknowledged_but_lost=summary.count_lost(writes, stored),
        unacknowledged_but_stored=summary.count_unacknowledged(writes, stored),
        events=[Event(*each) for each in probes.journal.events],
        probes=summary.summarise(samples, 0, end),
        step_times=step_times,
    )


def _processes(component: str, host: int) -> list[str]:
    """In the model, each controller of a manager is a process."""
    names = _MANAGER_CONTROLLERS if component == "manager" else (CONTROLLERS[component],)
    return [name + (f"#{host}" if host > 1 else "") for name in names]


def _arrange(cluster: FullMachine, scenario: Scenario, before: Before) -> None:
    for component, holder in (("manager", before.manager), ("scheduler", before.scheduler)):
        for host in scenario.numbers if holder != 1 else ():
            if host != holder:
                for process in _processes(component, host):
                    assert cluster.inject("crash_process", process)
    cluster.run_for(20)
    cluster.heal()
    assert before.leader == 1 or cluster.etcdctl.move_leader(before.leader)
    for host in scenario.numbers:
        assert cluster.api_client(f"cp{host}").create(f"spare-{host}")
    cluster.run_for(5)


class _Player:
    def __init__(self, cluster: FullMachine, scenario: Scenario, recording: Recording) -> None:
        self.probes = SimulatedProbes(cluster, scenario)
        self._cluster, self._etcdctl = cluster, cluster.etcdctl
        self._scenario, self._recording = scenario, recording
        self._roles = scenario.roles(recording.before)
        self._members = {host: host for host in scenario.numbers}
        self._never_started: set[int] = set()
        self._faults: list[Fault] = []
        self._snapshot = EtcdAnswer()
        self._restore: steps.Restore | None = None

    def stored(self) -> set[str]:
        return {each.metadata.name for each in self._cluster.state.objects("ConfigMap")}

    def play(self, step: steps.Step) -> None:
        match step:
            case steps.ProcessStep():
                self._play_process_step(step)
            case steps.MemberStep():
                self._play_member_step(step)
            case steps.RequestStep():
                self._play_request_step(step)
            case steps.Cut():
                self._cut(step)
            case steps.PowerOff():
                for host in self._roles.many(step.hosts):
                    self._inject(self._machine_fault("crash_host", step.machine, host))
            case steps.Heal():
                self._heal(self._faults)
            case steps.Wipe():  # without its data, a member that has run cannot return
                for host in set(self._roles.many(step.hosts)) - self._never_started:
                    self._forget(("crash", self._members[host]))
            case steps.Restore():
                self._restore = step
                for host in self._scenario.numbers:
                    self._inject(("crash", self._members[host]))
            case steps.PauseServerOf():  # the model pauses an API server only with its host
                server = self._cluster.state.api_server_of(f"n{step.node}")
                self._inject(("pause_host", self._cluster.state.host_of(server)))
            case steps.NodeStep():
                self.probes.nodes.play(step)
            case steps.Scale():
                self.probes.nodes.scale(step.replicas)
            case steps.HangWebhook():
                assert self._cluster.kubectl.apply(_hanging_webhook(step))
            case steps.DeleteWebhook():
                assert self._cluster.kubectl.delete("validatingwebhookconfiguration/hangs")
            case _:
                raise NotImplementedError(step)

    def _inject(self, fault: Fault) -> None:
        if fault not in self._faults and self._cluster.inject(*fault):
            self._faults.append(fault)

    def _forget(self, fault: Fault) -> None:
        self._faults = [each for each in self._faults if each != fault]

    def _heal(self, faults: Iterable[Fault]) -> None:
        faults = [each for each in faults if each in self._faults]
        restore = self._restore if any(each[0] == "crash" for each in faults) else None
        if restore:
            peers = self._scenario.hosts - 1
            self.probes.run_to(self.probes.now + CORRUPTION_CHECK_SECONDS * peers)
        for fault in faults:
            self._cluster.heal(*fault)
            self._forget(fault)
        if restore:
            bump = 10**9 if restore.bump else 0
            assert self._etcdctl.snapshot_restore(self._snapshot, bump_revision=bump)
            self._members = {host: host for host in self._scenario.numbers}
            self._faults = [each for each in self._faults if each[0] != "crash"]
            self._restore = None
        self._never_started = {
            host for host in self._never_started if ("crash", self._members[host]) in self._faults
        }

    def _crashes_of(self, component: str, host: int) -> list[Fault]:
        if component == "etcd":
            return [("crash", self._members[host])]
        if component == "api":
            return [("crash_api_server", f"api-{host}")]
        return [("crash_process", process) for process in _processes(component, host)]

    def _play_process_step(self, step: steps.ProcessStep) -> None:
        hosts = self._roles.many(step.hosts)
        crashes = [
            crash
            for host, component in product(hosts, step.components)
            if component == "etcd" or host in self._scenario.numbers
            for crash in self._crashes_of(component, host)
        ]
        match step:
            case steps.Start():
                self._heal(crashes)
            case steps.Pause():
                for host in hosts:
                    self._pause(host, step.components)
            case _:
                if isinstance(step, steps.Stop):
                    self._hand_over_leadership(crashes)
                for crash in crashes:
                    self._inject(crash)

    def _hand_over_leadership(self, crashes: list[Fault]) -> None:
        """A member that gets SIGTERM does this by itself."""
        down = [*crashes, *self._faults]
        voters = self._etcdctl.endpoint_status().members
        others = [member for member in voters if ("crash", member) not in down]
        if others and ("crash", self._cluster.state.leader()) in crashes:
            self._etcdctl.move_leader(others[0])

    def _pause(self, host: int, components: tuple[str, ...]) -> None:
        if components != ("etcd",) and set(components) != set(steps.COMPONENTS):
            raise NotImplementedError("the model pauses a member or a whole host")
        if components != ("etcd",):
            self._inject(("pause_host", f"cp{host}"))
        if components == ("etcd",) or self._scenario.topology == "external":
            self._inject(("pause_member", self._members[host]))

    def _host_name(self, machine: str, host: int) -> str:
        is_apart = machine == "etcd" and self._scenario.topology == "external"
        return f"etcd{host}" if is_apart else f"cp{host}"

    def _machine_fault(self, fault: str, machine: str, host: int) -> Fault:
        if host in self._scenario.numbers:
            return (fault, self._host_name(machine, host))
        return ("crash" if fault == "crash_host" else "isolate", self._members[host])

    def _cut(self, step: steps.Cut) -> None:
        """The direction does not matter, because TCP needs both."""
        hosts = self._roles.many(step.hosts)
        if step.from_clients:  # to all others, this looks like a power failure
            self.play(steps.PowerOff(step.hosts, step.machine))
            return
        if not step.peers_only and (len(hosts) == 1 or self._scenario.topology == "external"):
            for host in hosts:
                self._inject(self._machine_fault("cut_host", step.machine, host))
            return
        for inner, outer in product(hosts, self._members.keys() - hosts):
            link = self._members[inner], self._members[outer]
            self._inject(("cut", *link))
            self._inject(("cut", *reversed(link)))

    def _play_member_step(self, step: steps.MemberStep) -> None:
        host, at = self._roles.one(step.member), self._members[self._roles.one(step.at)]
        match step:
            case steps.MemberAdd():
                name = self._host_name("etcd", host) if host in self._scenario.numbers else ""
                add = self._etcdctl.member_add
                answer = add(learner=step.learner, host=name, start=False, endpoint=at)
                if answer:
                    self._members[host] = answer.member
                    self._never_started.add(host)
                    self._faults.append(("crash", answer.member))
            case steps.MemberPromote():
                answer = self._etcdctl.member_promote(self._members[host], endpoint=at)
            case steps.MemberRemove():
                answer = self._etcdctl.member_remove(self._members[host], endpoint=at)
                if answer:
                    self._forget(("crash", self._members[host]))
            case _:
                answer = self._etcdctl.move_leader(self._members[host], endpoint=at)
        self._note_answer(step, answer)

    def _play_request_step(self, step: steps.RequestStep) -> None:
        host = self._roles.one(step.at)
        at, client = self._members[host], self.probes.clients.get(host)
        match step:
            case steps.Put():  # a learner, or a member without a quorum, refuses a read likewise
                self._note_answer(step, self._etcdctl.get(endpoint=at))
            case steps.AlarmList():
                self._note_answer(step, self._etcdctl.endpoint_status(at))
            case steps.AlarmDisarm():
                self._note_answer(step, self._etcdctl.alarm_disarm(endpoint=at))
            case steps.Compact():
                self._note_answer(step, self._etcdctl.compact(endpoint=at))
            case steps.Defrag():
                self._note_answer(step, self._etcdctl.defrag(at))
            case steps.Snapshot():
                self._snapshot = self._etcdctl.snapshot_save(endpoint=at)
                self._note_answer(step, self._snapshot)
            case steps.FillQuota():
                self._fill_quota(host)
            case steps.DeleteObject() if client:
                call = client.delete(f"spare-{host}")
                self.probes.note(f"a delete gets: {'ok' if call else call.code}")
            case steps.CheckLivez() if client:
                self.probes.note(f"/livez gets: {'ok' if client.is_ready() else 500}")
            case _:
                self._inspect(host)

    def _note_answer(self, step: steps.Step, answer: EtcdAnswer) -> None:
        is_about_alarms = isinstance(step, steps.AlarmList | steps.AlarmDisarm)
        alarms = " ".join(f"alarm:{alarm}" for _, alarm in answer.alarms if is_about_alarms)
        text = alarms if answer else f"Error: {answer.error}"
        self.probes.note(f"etcdctl {type(step).__name__} (at etcd0, 0 s): {text}")

    def _fill_quota(self, host: int) -> None:
        """Filling takes no simulated time, so it waits for the moment at which it really ended."""
        ends = self._recording.events_matching("the filler")
        self.probes.run_to(next(end.second for end in ends if end.second >= self.probes.now))
        client = self.probes.clients[host]
        while not (status := self._etcdctl.endpoint_status()).alarms:
            # The real database ends above its quota, because etcd learns its size late.
            size = min(_FILLER_BYTES, max(0, _QUOTA_BYTES - status.db_size) // 2)
            if client.create("filler", size=size):
                client.delete("filler")

    def _inspect(self, host: int) -> None:
        client = self.probes.clients[host]
        lists = {"a list": client.list(), "a cached list": client.list(cached=True)}
        views = {view: set(call.names) if call else None for view, call in lists.items()}
        views["the watcher"] = set(client.watched())
        stored = self.stored()
        findings = [compare_view(view, names, stored) for view, names in views.items()]
        self.probes.note(f"at revision 0, api{host}: {'; '.join(findings)}")


def _hanging_webhook(step: steps.HangWebhook) -> dict[str, object]:
    hangs = {"webhook.wavetank/hangs.example.com": "slow 60"}
    return {
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "ValidatingWebhookConfiguration",
        "metadata": {"name": "hangs", "annotations": hangs},
        "webhooks": [step.webhook("https://hangs.example.com")],
    }
