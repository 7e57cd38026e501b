"""A new tenant evicts the production pods.

Grafana Labs introduced a default PriorityClass. The pods of a new deployment got that priority,
while the running production pods had none, and so were preempted to make room. Here the class
`legacy` stands in for the missing priority.

Source: https://grafana.com/blog/2019/07/24/how-a-production-outage-was-caused-using-kubernetes-pod-priorities/
"""


def test_a_new_tenant_leaves_the_ingesters_running(tank_simulation):
    cluster = tank_simulation("default_priority.yaml")
    cluster.kubectl.scale("tenant", 2)
    cluster.run_for(60)
    assert len(cluster.state.serving_pods("ingester")) == 2
