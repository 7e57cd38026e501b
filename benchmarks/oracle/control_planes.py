"""Generates control planes, with the faults that their tests allow, and procedures on them."""

from dataclasses import dataclass
from random import Random
from textwrap import indent

from benchmarks.claims import objects as o
from wavetank import ControlPlaneConfig

HOST_FAULTS = ("crash_host", "crash_host", "cut_host", "pause_host", "lose_zone")
PART_FAULTS = ("crash", "pause_member", "isolate", "slow_disk", "crash_api_server", "crash_process")
NODE_FAULTS = ("lose_zone", "crash_node")
NODE_ZONES = "abc"
TOLERATION_SECONDS = 20

_TEST = """\
from hypothesis.stateful import precondition, rule

from wavetank import ControlPlaneConfig
from wavetank.stateful import (
    FullMachine,
    controllers_reconcile,
    no_acknowledged_write_is_lost,
    procedure,
    requests_succeed,
    writes_succeed,
)


class Generated(FullMachine):
    manifests = "app.yaml"
    control_plane = ControlPlaneConfig({topology})
    start_converged = True
{options}

{claim}
{runbook}

TestGenerated = Generated.TestCase
"""

_DECLARATIONS = {
    "procedure": "@procedure\ndef runbook(self):",
    "rule": (
        "has_run = False\n\n@precondition(lambda self: not self.has_run)\n@rule()\n"
        "def runbook(self):\n    self.has_run = True"
    ),
    "method": "def runbook(self):",
}


@dataclass(frozen=True)
class ControlPlane:
    """The arguments of a ``ControlPlaneConfig``, an application's ``objects``, and the ``options``.

    - ``runbook``: the lines of a procedure, or none.
    - ``declaration``: how the machine declares it: ``procedure``, ``rule`` or ``method``.
    """

    seed: int
    topology: dict
    objects: list
    options: dict
    runbook: tuple
    declaration: str

    @property
    def config(self):
        return ControlPlaneConfig(**self.topology)

    @property
    def disturbance_names(self):
        """A name for each fault and user operation that one run may have."""
        faults = [name for name, count in self.options["faults"].items() for _ in range(count)]
        return [*faults, *self.options["user_operations"]]

    @property
    def disturbances(self):
        """The most faults, user operations and procedures in one run."""
        return len(self.disturbance_names) + bool(self.runbook)

    @property
    def disturbs_pods(self):
        has_node_fault = any(name in NODE_FAULTS for name in self.options["faults"])
        return has_node_fault or bool(self.options["user_operations"]) or self.calls("kubectl")

    @property
    def title(self):
        hosts = f"hosts: {len(self.config.hosts)} {self.config.etcd}"
        runbook = [self.declaration] if self.runbook else []
        return ", ".join((hosts, *self.disturbance_names, *runbook))

    def calls(self, verb):
        return any(verb in line for line in self.runbook)

    def test_source(self, options, claim):
        """Return a pytest file. ``options`` and ``claim`` are lines of the class's body."""
        topology = ", ".join(f"{name}={value!r}" for name, value in self.topology.items())
        runbook = ""
        if self.runbook:
            body = indent("\n".join(self.runbook), "    ")
            runbook = indent(f"\n{_DECLARATIONS[self.declaration]}\n{body}\n", "    ")
        return _TEST.format(topology=topology, options=options, claim=claim, runbook=runbook)


def generate(seed):
    """Return the control plane of a seed. Those of odd seeds have a procedure."""
    random = Random(f"control plane {seed}")
    topology = _topology(random)
    config = ControlPlaneConfig(**topology)
    runbook = _runbook(random, config) if seed % 2 else ()
    options = _disturbances(random, config, runbook)
    declaration = random.choice(("procedure", "rule"))
    return ControlPlane(seed, topology, _application(random), options, runbook, declaration)


def _topology(random):
    topology = {"hosts": _hosts(random, "cp", random.choice((1, 2, 3, 3, 3, 3, 4, 5)))}
    if random.random() < 0.35:
        topology["etcd"] = "external"
        topology["etcd_hosts"] = _hosts(random, "etcd", random.choice((1, 3, 3, 3, 5)))
    if random.random() < 0.25:
        topology["election_timeout"] = random.choice((2, 5))
    if random.random() < 0.2:
        topology |= {"lease_duration": 30, "renew_deadline": 20}
    return topology


def _hosts(random, prefix, count):
    zones = random.sample(NODE_ZONES, random.choice((2, 3, 3)))
    return {f"{prefix}{index + 1}": zones[index % len(zones)] for index in range(count)}


def _application(random):
    pod = o.merged(o.apart("app", o.ZONE), o.evicted_after(TOLERATION_SECONDS))
    strategy = random.choice(({"type": "Recreate"}, o.rolling(0, 1), o.rolling(1, 0)))
    deployment = o.deployment("app", 2, pod, strategy=strategy)
    return [*o.nodes(len(NODE_ZONES), zones=NODE_ZONES), deployment, o.service("app")]


def _disturbances(random, config, runbook):
    """Return the options for one or two disturbances besides the procedure."""
    names = [random.choice((*HOST_FAULTS, *HOST_FAULTS, *PART_FAULTS))]
    operations = []
    restores = any("snapshot_restore" in line for line in runbook)
    if restores:  # a second fault could leave no host to restore to
        names = [random.choice(("isolate", "cut_host", "crash_host"))]
    elif random.random() < (0.3 if runbook else 0.7):
        other = random.choice((*HOST_FAULTS, *PART_FAULTS, "crash_node", "crash_node"))
        if not runbook and random.random() < 0.3:
            operations = [random.choice(("rollout_restart", "drain"))]
        else:
            names.append(random.choice((names[0], other)))
    faults = {name: names.count(name) for name in names}
    options = {"faults": faults, "user_operations": operations}
    options["max_user_operations"] = len(operations)

    # A fault that takes the quorum for good refutes every claim, so most of those get an end.
    may_lose_quorum = 2 * len(names) >= len(config.member_hosts) or len(names) >= len(config.hosts)
    share = 0.9 if may_lose_quorum else 0.4
    seconds = {name: random.choice((5, 12, 25, 60)) for name in faults if random.random() < share}
    if "slow_disk" in faults:  # costly to simulate
        seconds["slow_disk"] = random.choice((5, 15))
    if seconds:
        options["fault_seconds"] = seconds
    return options


def _runbook(random, config):
    """Return a health check, and one or two tasks."""
    tasks = [_reboot, _power_cycle, _defragment, _add_learner, _operate_application]
    if len(config.member_hosts) >= 3:
        tasks += [_replace_member, _restore]
        if config.is_stacked:
            tasks.append(_surge)
    chosen = [random.choice(tasks)]
    if chosen != [_restore] and random.random() < 0.4:
        chosen.append(random.choice((_reboot, _defragment, _operate_application)))
    lines = _health_check(random, config)
    for task in chosen:
        lines += task(random, config)
    return tuple(lines)


def _or_return(call):
    return [f"if not {call}:", "    return"]


def _wait(random):
    return f"self.run_for({random.choice((5, 15, 40, 90))})"


def _member(random, config):
    return random.randint(1, len(config.member_hosts))


def _health_check(random, config):
    members = tuple(range(1, len(config.member_hosts) + 1))
    hosts = tuple(each.name for each in config.all_hosts)
    checks = (
        "self.etcdctl.get()",
        f"all(self.etcdctl.get(endpoint=member) for member in {members})",
        f"all(self.hosts.is_ready(host) for host in {hosts})",
    )
    return _or_return(random.choice(checks))


def _reboot(random, config):
    lines = []
    count = min(len(config.all_hosts), random.choice((1, 2)))
    for host in random.sample(config.all_hosts, count):
        lines.append(f'self.hosts.reboot("{host.name}")')
        lines += _or_return(f'self.hosts.wait_until_ready("{host.name}", within=240)')
    return lines


def _power_cycle(random, config):
    host = random.choice(config.all_hosts).name
    return [
        f'self.hosts.shut_down("{host}")',
        _wait(random),
        f'if not self.hosts.power_on("{host}"):',
        "    self.run_for(70)",
        f'    self.hosts.power_on("{host}")',
        f'self.hosts.wait_until_ready("{host}", within=240)',
    ]


def _defragment(random, config):
    return [
        f"self.etcdctl.move_leader({_member(random, config)})",
        "self.etcdctl.compact()",
        f"self.etcdctl.defrag({_member(random, config)})",
        _wait(random),
    ]


def _add_learner(random, _config, host=""):
    on_host = f', host="{host}"' if host else ""
    return [
        f"learner = self.etcdctl.member_add(learner=True{on_host})",
        *_or_return("learner"),
        _wait(random),
        *_or_return("self.etcdctl.member_promote(learner.member)"),
    ]


def _replace_member(random, config):
    removal = _or_return(f"self.etcdctl.member_remove({_member(random, config)})")
    return [*removal, _wait(random), *_add_learner(random, config)]


def _surge(random, config):
    new = f"cp{len(config.hosts) + 1}"
    old = _member(random, config)
    return [
        f'self.hosts.add("{new}")',
        *_or_return(f'self.hosts.wait_until_booted("{new}", within=240)'),
        *_add_learner(random, config, new),
        _wait(random),
        *_or_return(f"self.etcdctl.member_remove({old})"),
        f'self.hosts.shut_down("cp{old}")',
    ]


def _restore(random, config):
    return [
        f"backup = self.etcdctl.snapshot_save(endpoint={_member(random, config)})",
        *_or_return("backup"),
        "self.etcdctl.snapshot_restore(backup, bump_revision=1_000_000)",
        _wait(random),
    ]


def _operate_application(random, _config):
    node = f"n{random.randint(1, len(NODE_ZONES))}"
    rollout = ['self.kubectl.rollout_restart("app")', _wait(random)]
    drain = [f'self.kubectl.drain("{node}")', _wait(random), f'self.kubectl.uncordon("{node}")']
    scaling = ['self.kubectl.scale("app", 1)', _wait(random), 'self.kubectl.scale("app", 2)']
    return random.choice((rollout, drain, scaling))
