"""DNS runs out of memory on every replica at once.

At Zalando, a burst of queries pushed all DNS pods over their memory limit. They were OOMKilled
together, and each restart met the same load. The test declares the memory that the load causes.

Source: https://github.com/zalando-incubator/kubernetes-on-aws/blob/dev/docs/postmortems/jan-2019-dns-outage.md
"""

from wavetank import Behaviour


def test_dns_survives_a_burst(tank_simulation):
    cluster = tank_simulation("memory_limit.yaml", behaviours={"dns:v1": Behaviour(memory="60Mi")})
    cluster.kubectl.set_behaviour("dns:v1", memory="300Mi")
    cluster.run_for(120)
    assert cluster.state.serving_pods("dns")
