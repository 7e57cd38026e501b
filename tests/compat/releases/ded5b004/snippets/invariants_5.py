# packing.py
from functools import cache

import z3

from wavetank import always, is_active


@cache
def solve_packing(requests, capacities):
    node_of = [z3.Int(f"node_of_{pod}") for pod in range(len(requests))]
    solver = z3.Solver()
    solver.add([z3.And(0 <= each, each < len(capacities)) for each in node_of])
    for node, capacity in enumerate(capacities):
        used = [z3.If(each == node, cpu, 0) for each, cpu in zip(node_of, requests)]
        solver.add(z3.Sum(used) <= capacity)
    return solver.check()


@always("kube")
def cpu_requests_have_a_packing(cluster):
    pods = [pod for pod in cluster.objects("Pod") if is_active(pod)]
    requests = [sum(each.requests.get("cpu", 0) for each in pod.spec.containers) for pod in pods]
    capacities = [node.status.allocatable["cpu"] for node in cluster.objects("Node")]
    result = solve_packing(tuple(sorted(requests)), tuple(sorted(capacities)))
    assert result == z3.sat, f"{result}: {requests} into {capacities}, in millicores"
