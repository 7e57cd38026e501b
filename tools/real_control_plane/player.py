"""Play the steps of a scenario on a real control plane."""

from __future__ import annotations

import os
import shutil
import socket
import time
from collections.abc import Callable, Iterable
from functools import partial

from tools.real_control_plane import network, steps
from tools.real_control_plane.api import ApiClient, names_in
from tools.real_control_plane.cluster import Cluster
from tools.real_control_plane.commands import QUOTA_BYTES, data_directory
from tools.real_control_plane.etcd import EtcdError
from tools.real_control_plane.etcdctl import BUMP_OPTIONS
from tools.real_control_plane.layout import RECORDER_ADDRESS, Process
from tools.real_control_plane.probes import SPARE_OBJECT, WRITES, WRITES_IN_ETCD, Probes
from tools.real_control_plane.scenario import Roles
from tools.real_nodes.processes import in_background, wait_for

_WEBHOOKS = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
_WEBHOOK_PORT = 8443
_FILLER_BYTES = 2**20


class Player:
    def __init__(self, cluster: Cluster, probes: Probes, roles: Roles) -> None:
        self._cluster = cluster
        self._probes = probes
        self._roles = roles
        self._kubelet = cluster.kubelet
        self._etcdctl = cluster.etcdctl
        self._note = cluster.journal.note
        self._ended: set[Process] = set()
        # The kernel accepts this socket's connections, and nothing ever reads them.
        self._webhook = socket.create_server((RECORDER_ADDRESS, _WEBHOOK_PORT), backlog=1024)

    def play(self, step: steps.Step) -> None:
        match step:
            case steps.Wait():
                time.sleep(step.seconds)
            case steps.ProcessStep():
                self._play_process_step(step)
            case steps.MemberStep():
                self._play_member_step(step)
            case steps.RequestStep():
                self._play_request_step(step)
            case steps.Cut():
                self._cut(step)
            case steps.PowerOff():
                self._power_off(step)
            case steps.Heal():
                self._heal()
            case steps.Wipe():
                for member in self._roles.many(step.hosts):
                    self._wipe(member)
                    self._note(f"etcd{member} loses its data")
            case steps.Restore():
                self._restore(step.bump)
            case steps.NodeStep():
                self._play_node_step(step)
            case steps.Scale():
                request = partial(self._cluster.nodes.scale, step.replicas)
                in_background(self._retry, request, f"web is scaled to {step.replicas}")
            case steps.HangWebhook():
                self._hang_webhook(step)
            case steps.DeleteWebhook():
                answer = self._cluster.apis[1].ask("DELETE", f"{_WEBHOOKS}/hangs")
                self._note(f"deleting the webhook gets: {answer.outcome}")
            case _:
                raise NotImplementedError(step)

    def _play_process_step(self, step: steps.ProcessStep) -> None:
        hosts = self._roles.many(step.hosts)
        for process in self._cluster.layout.processes:
            if process.host not in hosts or process.component not in step.components:
                continue
            match step:
                case steps.Crash():
                    self._crash(process)
                case steps.Stop():
                    self._remember_for_heal(process)
                    self._kubelet.stop(process)
                case steps.Start():
                    self._start(process)
                case steps.Pause():
                    self._kubelet.pause(process)
                case _:
                    raise NotImplementedError(step)

    def _play_member_step(self, step: steps.MemberStep) -> None:
        at = self._roles.one(step.at)
        member = self._roles.one(step.member)
        member_id = self._etcdctl.id_of(member)
        process = Process("etcd", member)
        match step:
            case steps.MemberAdd():
                if initial_cluster := self._etcdctl.add_member(at, member, step.learner):
                    self._cluster.commands.join(member, initial_cluster)
                    self._ended.add(process)
            case steps.MemberPromote():
                self._etcdctl.run(at, "member", "promote", member_id)
            case steps.MemberRemove():
                if self._etcdctl.run(at, "member", "remove", member_id) is not None:
                    self._kubelet.release(process)
            case steps.MoveLeader():
                self._etcdctl.run(at, "move-leader", member_id)
            case _:
                raise NotImplementedError(step)

    def _play_request_step(self, step: steps.RequestStep) -> None:
        at = self._roles.one(step.at)
        match step:
            case steps.Put():
                self._etcdctl.run(at, "put", "key", "value")
            case steps.AlarmList():
                self._etcdctl.run(at, "alarm", "list")
            case steps.AlarmDisarm():
                self._etcdctl.run(at, "alarm", "disarm")
            case steps.Compact():
                self._etcdctl.run(at, "compact", "--physical", self._revision(at))
            case steps.Defrag():
                self._etcdctl.run(at, "defrag")
            case steps.Snapshot():
                self._etcdctl.save_snapshot(at)
            case steps.FillQuota():
                self._fill_quota(at)
            case steps.DeleteObject():
                answer = self._cluster.apis[at].ask("DELETE", SPARE_OBJECT)
                self._note(f"a delete gets: {answer.outcome}")
            case steps.CheckLivez():
                answer = self._cluster.apis[at].ask("GET", "/livez")
                self._note(f"/livez gets: {answer.outcome}")
            case steps.Inspect():
                self._inspect(at)
            case _:
                raise NotImplementedError(step)

    def _play_node_step(self, step: steps.NodeStep) -> None:
        nodes, node = self._cluster.nodes, step.node
        match step:
            case steps.CrashContainer():
                nodes.crash_containers(node)
            case steps.PowerOffNode():
                nodes.power_off(node)
            case steps.CutNode():
                network.cut_node(node)
                self._note(f"n{node} is cut from the balancer")
            case steps.HealNode():
                network.heal_node(node)
                self._note(f"n{node} reaches the balancer again")
            case steps.PauseServerOf():
                self._kubelet.pause(Process("api", self._cluster.balancer.route_of(node)))
            case steps.DeletePod():
                request = partial(nodes.delete_pod, node)
                in_background(self._retry, request, f"a user deletes the pod on n{node}")
            case _:
                raise NotImplementedError(step)

    def _retry(self, request: Callable[[ApiClient], bool], text: str) -> None:
        wait_for(text, lambda: request(self._probes.healthiest_api()))
        self._note(text)

    def _remember_for_heal(self, process: Process) -> None:
        if self._kubelet.is_wanted(process):
            self._ended.add(process)

    def _crash(self, process: Process) -> None:
        self._remember_for_heal(process)
        self._kubelet.crash(process)

    def _start(self, process: Process) -> None:
        self._ended.discard(process)
        if not self._kubelet.is_wanted(process):
            self._kubelet.wait_for_exit(process)
            self._kubelet.start(process)

    def _machines(self, step: steps.Cut | steps.PowerOff) -> list[int]:
        processes = [Process(step.machine, host) for host in self._roles.many(step.hosts)]
        return [self._cluster.layout.machine_of(process) for process in processes]

    def _cut(self, step: steps.Cut) -> None:
        machines = self._machines(step)
        rules = network.cut_rules(machines, step.direction, step.peers_only)
        if step.from_clients:
            network.drop_everywhere(rules)
            others = "everything"
        else:
            network.drop_between_machines(rules)
            others = "its etcd peers only" if step.peers_only else "the other hosts"
        direction = "" if step.direction == "both" else f", {step.direction} only"
        self._note(f"{_group_name(machines)} is cut from {others}{direction}")

    def _power_off(self, step: steps.PowerOff) -> None:
        machines = self._machines(step)
        network.drop_everywhere(network.cut_rules(machines, "both", peers_only=False))
        self._note(f"{_group_name(machines)} is cut from everything")
        for process in self._cluster.layout.processes:
            if self._cluster.layout.machine_of(process) in machines:
                self._crash(process)

    def _heal(self) -> None:
        self._note("every fault is healed")
        network.end_cuts()
        self._kubelet.resume_all()
        for process in self._cluster.layout.processes:
            if process in self._ended:
                self._start(process)

    def _wipe(self, member: int) -> None:
        self._kubelet.wait_for_exit(Process("etcd", member))
        shutil.rmtree(data_directory(member), ignore_errors=True)

    def _restore(self, bump: bool) -> None:
        members = self._cluster.layout.hosts
        if running := self._cluster.running_members():
            self._note(f"the revision is {self._revision(running[0])}")
        restored = {member: data_directory(member).with_suffix(".restored") for member in members}
        for member in members:
            self._etcdctl.restore_snapshot(member, restored[member], bump)
        for member in members:
            self._crash(Process("etcd", member))
        time.sleep(1)
        for member in members:
            self._wipe(member)
            restored[member].rename(data_directory(member))
        self._note(" ".join(["every member is restored", *(BUMP_OPTIONS if bump else ())]))

    def _revision(self, member: int) -> str:
        try:
            return str(self._cluster.etcd.revision(member))
        except EtcdError:
            return "unknown"

    def _fill_quota(self, member: int) -> None:
        try:
            for _ in range(2 * QUOTA_BYTES // _FILLER_BYTES):
                self._cluster.etcd.put(member, b"filler", os.urandom(_FILLER_BYTES))
        except EtcdError as error:
            self._note(f"the filler gets: {error}")
        else:
            self._note("the filler is never refused")

    def _hang_webhook(self, step: steps.HangWebhook) -> None:
        webhook = step.webhook(f"https://{RECORDER_ADDRESS}:{_WEBHOOK_PORT}")
        configuration = {"metadata": {"name": "hangs"}, "webhooks": [webhook]}
        answer = self._cluster.apis[1].ask("POST", _WEBHOOKS, configuration)
        if not answer.is_ok:
            self._note(f"creating the webhook gets: {answer.outcome}")
            return
        settings = f"failurePolicy {step.failure_policy}, timeoutSeconds {step.timeout_seconds}"
        self._note(f"a webhook on Leases hangs: {settings}")

    def _inspect(self, host: int) -> None:
        """A ghost is an object that a view has and etcd does not."""
        api = self._cluster.apis[host]
        views: dict[str, set[str] | None] = {}
        for view, query in (("a list", ""), ("a cached list", "?resourceVersion=0")):
            answer = api.ask("GET", WRITES + query)
            views[view] = names_in(answer) if answer.is_ok else None
        watched = set(self._probes.watchers[host].names)
        views["the watcher"] = watched
        members = self._cluster.running_members()
        stored = self._cluster.etcd.names(members, WRITES_IN_ETCD)
        if stored is None:
            self._note(f"api{host} cannot be compared with etcd, which has no quorum")
            return
        findings = [compare_view(view, names, stored) for view, names in views.items()]
        if ghosts := watched - stored:
            answer = api.ask("GET", f"{WRITES}/{min(ghosts)}")
            findings.append(f"a get of a ghost: {answer.status}")
        self._note(f"at revision {self._revision(members[0])}, api{host}: {'; '.join(findings)}")


def compare_view(view: str, names: set[str] | None, stored: set[str]) -> str:
    if names is None:
        return f"{view} fails"
    return f"{view}: {len(names - stored)} ghosts, {len(stored - names)} missing"


def _group_name(machines: Iterable[int]) -> str:
    return " with ".join(f"host{machine}" for machine in machines)
