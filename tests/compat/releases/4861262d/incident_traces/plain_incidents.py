"""The control-plane incidents as plain tests. Each one fails."""

from api_server_restart import Restart
from full_database import Churn
from lease_webhook import WebhookFailure
from slow_disk import DiskStall
from stale_restore import Restore
from two_hosts import HostFailure
from two_zones import ZoneOutage
from unstarted_member import Join


def test_api_server_restart(tank_simulation):
    cluster = tank_simulation(machine=Restart)
    cluster.inject("crash_api_server")
    cluster.run_for(90)


def test_full_database(tank_simulation):
    cluster = tank_simulation(machine=Churn)
    for _ in range(4):
        cluster.create_and_delete()


def test_lease_webhook(tank_simulation):
    tank_simulation(machine=WebhookFailure).webhook_hangs()


def test_slow_disk(tank_simulation):
    cluster = tank_simulation(machine=DiskStall)
    cluster.inject("slow_disk", 1, 10)
    cluster.run_for(40)


def test_stale_restore(tank_simulation):
    cluster = tank_simulation(machine=Restore)
    cluster.back_up()
    cluster.kubectl.scale("deployment/web", 1)
    cluster.run_for(5)
    cluster.restore()


def test_two_hosts(tank_simulation):
    cluster = tank_simulation(machine=HostFailure)
    cluster.inject("crash_host", "cp1")
    cluster.run_for(20)


def test_two_zones(tank_simulation):
    cluster = tank_simulation(machine=ZoneOutage)
    cluster.inject("lose_zone", "zone-b")
    cluster.run_for(20)


def test_unstarted_member(tank_simulation):
    tank_simulation(machine=Join).join(starts=False)
