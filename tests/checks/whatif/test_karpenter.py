"""NodePools add nodes in ``whatif``, and their disruption controls are reported."""

import pytest

from tests.checks.upgrade_inputs import node, obj, template, workload, write
from wavetank.cli import main
from wavetank.manifests.dump import read_dump

NODES = [node(name, 1, **{"karpenter.sh/nodepool": "pool"}) for name in "ab"]
LARGE = template(resources={"requests": {"cpu": 1}})
ARM = template(pod={"nodeSelector": {"kubernetes.io/arch": "arm64"}})
TAINTS = [{"key": "gpu", "effect": "NoSchedule"}]


def node_pool(spec=None, **node_spec):
    return obj(
        "NodePool",
        "pool",
        "karpenter.sh/v1",
        spec={"template": {"spec": node_spec}, **(spec or {})},
    )


def node_pool_with_arch(*values):
    return node_pool(
        requirements=[{"key": "kubernetes.io/arch", "operator": "In", "values": values}]
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("question", "objects", "code", "text"),
    [
        ("scale web=3", [node_pool(), workload(pods=LARGE)], 0, "NodePool pool adds pool-1"),
        ("drain a", [node_pool(), workload(pods=LARGE)], 0, "NodePool pool adds pool-1"),
        (
            "scale web=3",
            [node_pool({"limits": {"cpu": 2}}), workload(pods=LARGE)],
            1,
            "limits of NodePool",
        ),
        ("scale web=3", [node_pool(taints=TAINTS), workload(pods=LARGE)], 1, "no NodePool's"),
        (
            "scale web=1",
            [node_pool_with_arch("amd64", "arm64"), workload(pods=ARM, replicas=0)],
            0,
            "adds",
        ),
        (
            "scale web=1",
            [node_pool_with_arch("amd64"), workload(pods=ARM, replicas=0)],
            1,
            "no NodePool's",
        ),
        (
            "upgrade",
            [node_pool({"disruption": {"budgets": [{"nodes": "0"}]}}), workload()],
            0,
            "no node",
        ),
    ],
)
def test_node_pool_settings_determine_the_verdict(question, objects, code, text, tmp_path, capsys):
    path = write(tmp_path, "cluster", [*NODES, *objects])
    assert main(["whatif", *question.split(), path, "--no-save"]) == code
    assert text in capsys.readouterr().out


@pytest.mark.parametrize(
    ("node_spec", "warns"), [({}, True), ({"terminationGracePeriod": "1h"}, False)]
)
def test_do_not_disrupt_is_a_warning(node_spec, warns, tmp_path, capsys):
    pods = template()
    pods["metadata"]["annotations"] = {"karpenter.sh/do-not-disrupt": "true"}
    path = write(tmp_path, "cluster", [*NODES, node_pool(**node_spec), workload(pods=pods)])
    assert main(["whatif", "upgrade", path, "--no-save"]) == 0
    assert ("do-not-disrupt" in capsys.readouterr().out) is warns


def test_the_reader_of_large_dumps_keeps_pools_and_the_annotation(tmp_path):
    meta = {"annotations": {"karpenter.sh/do-not-disrupt": "true"}}
    pod = obj("Pod", "p", meta=meta, spec=template()["spec"])
    second = node_pool() | {"metadata": {"name": "second"}}
    path = write(
        tmp_path,
        "dump",
        [obj("List", "", items=[*NODES, node_pool(), second, pod]) | {"metadata": {}}],
    )
    found = read_dump([path], large=0)
    assert found.of_kind("Pod")[0].metadata.annotations == meta["annotations"]
    assert [each.name for each in found.resources] == ["pool", "second"]
