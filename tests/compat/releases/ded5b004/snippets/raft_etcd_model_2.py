# test_client.py
from wavetank.stateful import EtcdMachine


def test_a_key_ends_with_its_lease(tank_simulation):
    cluster = tank_simulation(machine=EtcdMachine)
    etcd = cluster.etcd_client()
    watch = etcd.watch("workers/", prefix=True)
    lease = etcd.lease_grant(ttl=3)
    assert watch and lease
    assert etcd.put("workers/1", "alive", lease.id)

    cluster.run_for(3)
    assert [event.kind for event in watch.poll().events] == ["put", "delete"]


def test_a_write_to_an_isolated_leader_times_out(tank_simulation):
    cluster = tank_simulation(machine=EtcdMachine)
    cluster.inject("isolate", cluster.state.leader())
    assert cluster.etcd_client().put("a", "1").is_unknown
