"""The search varies the time of a boot, and injects faults between the calls of ``hosts``."""

import pytest

from tests.stateful.apps import cause_of, counterexample, run_test
from wavetank import Action, ControlPlaneConfig, CrashHost, add_rule, fault_rule, frozen
from wavetank.stateful import FullMachine, procedure, writes_succeed
from wavetank.stateful.options.setup import load_machine_setup
from wavetank.stateful.uses import NO_USE, Use, Uses

pytestmark = pytest.mark.slow


class ThreeHosts(FullMachine):
    control_plane = ControlPlaneConfig(hosts=3, etcd_leader="cp3", lease_holder="cp3")
    start_converged = True
    faults = {}
    user_operations = []
    check_model = False
    timeline_jobs = 1

    writes_resume = writes_succeed(within=10)


class SleepingReboot(ThreeHosts):
    def wait_for(self, host):
        self.run_for(120)

    @procedure
    def reboot_followers(self):
        for host in ("cp1", "cp2"):
            if self.hosts.reboot(host):
                self.wait_for(host)


class WaitingReboot(SleepingReboot):
    def wait_for(self, host):
        assert self.hosts.wait_until_ready(host)


@pytest.mark.costly
@pytest.mark.usefixtures("no_margins")
def test_a_fixed_sleep_is_refuted_by_a_slow_boot():
    cause = cause_of(counterexample(SleepingReboot))
    assert "member 1 on cp1 in zone-a is down while its host is booting" in cause
    assert "triggered by: a user reboots host cp1; a user reboots host cp2" in cause
    assert "usual remedy" not in cause


@pytest.mark.costly
def test_a_boot_that_ends_before_the_fault_is_no_margin():
    class RemoveFirst(ThreeHosts):
        faults = {"crash_host": 1}

        @procedure
        def replace(self):
            self.etcdctl.member_remove(3)
            self.hosts.add("cp4")
            self.hosts.wait_until_booted("cp4")

    report = str(counterexample(RemoveFirst).explanation)
    assert "waits, at the start of hosts.wait_until_booted" in report
    assert "boots in under" not in report


@pytest.mark.costly
def test_waiting_for_readiness_passes_with_both_ends():
    summary = run_test(WaitingReboot)
    assert "all 2 corners of the durations (shortest or longest boot)" in summary
    assert "a host's boot 30 to 180 s" in summary


@pytest.mark.parametrize(
    ("base", "options", "varied", "seconds"),
    [
        (ThreeHosts, {}, (), 30),
        (ThreeHosts, {"durations": {"boot": (5, 50)}}, ("boot",), 5),
        (ThreeHosts, {"vary": ["boot"]}, ("boot",), 30),
        (SleepingReboot, {}, ("boot",), 30),
        (SleepingReboot, {"vary": ()}, (), 180),
        (SleepingReboot, {"durations": {"boot": (5, 50)}}, ("boot",), 5),
        (SleepingReboot, {"durations": {"boot": 0}}, (), 0),
    ],
)
def test_only_a_machine_that_boots_hosts_varies_the_boot(base, options, varied, seconds):
    uses = Use.BOOTS if base is SleepingReboot else NO_USE
    setup = load_machine_setup(type("Machine", (base,), options), uses=Uses(uses))
    assert setup.assumptions.varying() == varied
    assert setup.start.config.kube.host_boot_seconds == seconds


@pytest.mark.costly
def test_a_boot_inside_another_call_counts():
    class Indirect(ThreeHosts):
        vary = ()

        @procedure
        def join(self):
            assert self.etcdctl.member_add(learner=True, host="cp4")

    assert "a host's boot 180 s" in run_test(Indirect)


@pytest.mark.costly
@pytest.mark.usefixtures("no_margins")
def test_a_crash_during_a_reboot_loses_the_quorum():
    class WithCrash(ThreeHosts):
        faults = {"crash_host": 1}
        vary = ()

        @procedure
        def reboot_if_healthy(self):
            if all(map(self.hosts.is_ready, self.hosts.names())) and self.hosts.reboot("cp1"):
                self.hosts.wait_until_ready("cp1")

    cause = cause_of(counterexample(WithCrash))
    assert "is booting" in cause and "has no power" in cause


@pytest.mark.costly
@pytest.mark.usefixtures("no_margins")
def test_a_failed_wait_has_a_cause():
    class Impatient(ThreeHosts):
        vary = ()

        @procedure
        def reboot(self):
            self.hosts.reboot("cp1")
            assert self.hosts.wait_until_ready("cp1", within=60)

    cause = cause_of(counterexample(Impatient))
    assert "after 60 s, host cp1 is booting" in cause and "which takes 180 s" in cause


@pytest.mark.costly
@pytest.mark.usefixtures("no_margins")
def test_a_fault_of_your_own_can_crash_hosts():
    @frozen
    class RackOutage(Action):
        def sentence(self):
            return "a rack loses power"

    def outage(state, action):
        yield CrashHost("cp1")
        yield CrashHost("cp2")

    add_rule("full", fault_rule("rack_outage", RackOutage, outage, lambda state: ()))

    class Racks(ThreeHosts):
        faults = {"rack_outage": 1}

    assert "etcd has no quorum" in cause_of(counterexample(Racks, examples=5))
