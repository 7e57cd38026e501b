"""The fixture that comes with the pytest plugin."""

import textwrap

import pytest

from tests.support.apart import run_pytest_in_fork

pytestmark = pytest.mark.costly

pytest_plugins = ["pytester"]

TEST = """
    import json, urllib.request
    import pytest

    def names(cluster, path):
        with urllib.request.urlopen(cluster.url + path) as answer:
            return [each["metadata"]["name"] for each in json.load(answer)["items"]]

    def test_an_empty_cluster(tank_cluster):
        assert names(tank_cluster, "/api/v1/nodes") == ["n1", "n2", "n3"]

    @pytest.mark.parametrize("tank_cluster", [["NODE"]], indirect=True)
    def test_manifests(tank_cluster):
        assert names(tank_cluster, "/api/v1/nodes") == ["aurora"]
"""

NODE = """
apiVersion: v1
kind: Node
metadata: {name: aurora}
status: {allocatable: {cpu: 2, memory: 4Gi, pods: 20}}
"""

OWN = """
    from wavetank import always

    @always("kube", source="our rules")
    def nobody_writes_notes(plane):
        '''There are no ConfigMaps but the root CA.'''
        names = {note.metadata.name for note in plane.objects("ConfigMap")}
        yield from (f"there is {name}" for name in names - {"kube-root-ca.crt"})
"""

WRITES = """
    import urllib.request

    def test_a_note(tank_cluster):
        body = b'{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "note"}}'
        path = "/api/v1/namespaces/default/configmaps"
        kind = {"Content-Type": "application/json"}
        urllib.request.urlopen(urllib.request.Request(tank_cluster.url + path, body, kind))
"""


def test_each_test_has_a_cluster_of_its_own(pytester: pytest.Pytester) -> None:
    node = pytester.makefile(".yaml", node=textwrap.dedent(NODE))
    pytester.makepyfile(TEST.replace("NODE", str(node)))
    run_pytest_in_fork(pytester.path).assert_outcomes(passed=2)


def test_a_broken_invariant_fails_the_test_and_leaves_a_trace(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(rules=OWN)
    pytester.makepyfile(test_it=WRITES)
    ran = run_pytest_in_fork(pytester.path, "--tank-with", "rules.py", "test_it.py")
    ran.stdout.fnmatch_lines(["*nobody_writes_notes is violated: there is note*", "*saved: *.json"])
    assert ran.ret == 1
