"""A dump's masked and unreadable parts are listed together, and stop only what depends on them."""

import json

import pytest
import yaml

from tests.checks.small_inputs import budget, container, node, obj, service, workload
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.manifests.dump import read_dump_with_gaps
from wavetank.manifests.unread import UnreadReason
from wavetank.stateful import KubeMachine, operations_finish, requests_succeed

MASK = "***HIDDEN***"
BROKEN_WIDGET = "apiVersion: example.com/v1\nkind: Widget\nmetadata: {name: w}\nspec: {a: [\n"


def application(name, *hosts):
    """Return a Deployment with a pod on each of these nodes, its Service and its budget."""
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": f"{name}-5d", "uid": "r"}
    found = {
        f"{name} deployment": workload(container(cpu="100m"), name=name, replicas=len(hosts)),
        f"{name} service": service(name, {"app": name}, [{"port": 80}], clusterIP=""),
        f"{name} budget": budget(name, maxUnavailable=1),
    }
    for number, host in enumerate(hosts):
        spec = {"containers": [container(cpu="100m")], "nodeName": host}
        status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
        pod = found[f"{name} pod {number}"] = obj(
            "Pod", f"{name}-5d-{number}", spec=spec, status=status
        )
        pod["metadata"]["labels"] = {"app": name, "pod-template-hash": "5d"}
        pod["metadata"]["ownerReferences"] = [owner | {"controller": True}]
    return found


def dump(*changes):
    """Return the items of a dump. Each change is an object's name, a dotted path and a value."""
    items = {name: node(name) for name in ("a", "b", "c")}
    items |= application("web", "a", "b") | application("other", "c")
    for name, each in items.items():
        each["metadata"] |= {"uid": name.replace(" ", "-"), "namespace": "default"}
    for name, path, value in changes:
        *parents, key = path.split(".")
        target = items[name]
        for part in parents:
            target = target[int(part)] if part.isdecimal() else target.setdefault(part, {})
        target[key] = value
    return {"apiVersion": "v1", "kind": "List", "items": list(items.values())}


def write(folder, *changes):
    (folder / "dump.json").write_text(json.dumps(dump(*changes), indent=1))
    return str(folder)


def start(path, **body):
    """Return a machine on the dump, after its claims have been checked once."""
    machine = type("Dumped", (KubeMachine,), {"manifests": path, **body})()
    machine._wavetank.own_invariants.check(machine, True, lambda name: None)
    return machine


def statuses(path, large=10**9):
    return [each.obstacle for each in read_dump_with_gaps([path], large).unread]


HARMLESS = [
    ("web service", "spec.clusterIP", MASK),
    ("web service", "Kind", "Service"),
    ("web service", "collectedBy", "a tool"),
    ("a", "status.addresses", [{"type": "InternalIP", "address": MASK}]),
    ("web pod 0", "status.podIPs", [{"ip": "10.x.x.x"}]),
    ("web pod 0", "metadata.name", MASK),
    ("web pod 1", "metadata.name", MASK),
    ("web pod 1", "metadata.labels.owner", "<redacted>"),
    ("web deployment", "spec.template.spec.containers.0.env", [{"name": "KEY", "value": MASK}]),
]


@pytest.mark.slow
def test_harmless_parts_are_all_listed_and_stop_nothing(tmp_path):
    (tmp_path / "widgets.yaml").write_text(BROKEN_WIDGET)
    path = write(tmp_path, *HARMLESS)
    assert statuses(path) == [UnreadReason.EXCLUDED] * 7
    machine = start(path, all=requests_succeed("*"), ends=operations_finish())
    assert len(machine.state.serving_pods("web")) == 2
    assert sum(each.startswith("not read: ") for each in machine._wavetank.setup.notes) == 7


def test_yaml_with_unquoted_masks_and_one_broken_item(tmp_path):
    text = yaml.safe_dump(dump(HARMLESS[0]), sort_keys=True).replace(f"'{MASK}'", MASK)
    item = "- " + BROKEN_WIDGET.replace("\n", "\n  ").rstrip() + "\n"
    (path := tmp_path / "dump.yaml").write_text(text.replace("items:\n", f"items:\n{item}"))
    manifests = read_dump_with_gaps([str(path)])
    assert len(manifests.objects) == len(dump()["items"])
    assert [each.obstacle for each in manifests.unread] == [UnreadReason.EXCLUDED] * 2
    assert path.read_text().splitlines()[manifests.unread[1].place.line - 1].endswith(MASK)


def damages(name):
    return [
        (f"{name} service", "spec.selector.app", MASK),
        (f"{name} service", "spec.ports", [{"port": MASK}]),
        (f"{name} deployment", "spec.replicas", MASK),
        (f"{name} budget", "spec.maxUnavailable", MASK),
        (f"{name} pod 0", "spec.priorityClassName", "REDACTED"),
    ]


@pytest.mark.slow
@pytest.mark.parametrize("number", range(5))
def test_only_a_claim_that_depends_on_a_part_is_an_error(tmp_path, number):
    path = write(tmp_path, damages("other")[number])
    start(path, web=requests_succeed("web"), rest=requests_succeed("*", exclude=["other"]))
    for target in ("other", "*"):
        with pytest.raises(BadInput, match=r"depends on parts of the dump .*\n.*other"):
            start(path, claim=requests_succeed(target))


def test_a_masked_label_may_be_the_one_that_a_service_selects(tmp_path):
    machine = start(write(tmp_path, ("other pod 0", "metadata.labels.app", "REDACTED")))
    with pytest.raises(BadInput, match=r"masked: metadata\.labels\.app"):
        machine.state.failing_requests("web")


def test_the_queries_of_a_test_are_guarded(tmp_path):
    state = start(write(tmp_path, damages("other")[2])).state
    assert state.serving_pods("web") and state.get("Deployment", "web") and state.objects("Node")
    for query in (lambda: state.serving_pods("other"), lambda: state.objects("Pod")):
        with pytest.raises(BadInput, match="Deployment default/other"):
            query()


@pytest.mark.parametrize(
    "change", [("c", "metadata.name", MASK), ("other pod 0", "spec.nodeName", MASK)]
)
def test_everything_depends_on_the_nodes_and_their_room(tmp_path, change):
    with pytest.raises(BadInput, match=r"(?s)every test depends.*also not read.*clusterIP"):
        start(write(tmp_path, change, HARMLESS[0]))


def test_a_truncated_file_may_hold_anything(tmp_path):
    (tmp_path / "more.json").write_text(json.dumps(dump(), indent=1)[:900])
    with pytest.raises(BadInput, match=r"more\.json"):
        start(write(tmp_path))


def test_mistakes_in_manifests_beside_a_dump_stay_errors(tmp_path):
    (tmp_path / "new.json").write_text(json.dumps(workload(name="new", replicas="two")))
    with pytest.raises(BadInput, match=r"new\.json.*spec\.replicas"):
        statuses(write(tmp_path))


def test_the_fast_reader_notices_a_mask_that_is_a_valid_value(tmp_path):
    path = write(tmp_path, ("web budget", "spec.selector.matchLabels.app", "REDACTED"))
    assert statuses(path, large=0) == [UnreadReason.UNAVAILABLE]


@pytest.mark.parametrize(("host", "code"), [("a", 0), ("c", 3)])
def test_whatif_is_undecided_only_if_it_moves_an_affected_pod(tmp_path, capsys, host, code):
    path = write(tmp_path, damages("other")[3], *HARMLESS[:2])
    assert main(["whatif", "drain", host, path, "--no-save"]) == code
    assert "not read:" in capsys.readouterr().out


@pytest.mark.costly
@pytest.mark.parametrize(("changes", "code"), [(HARMLESS, 0), (damages("other")[:1], 3)])
def test_check_is_undecided_only_if_an_object_is_unread(tmp_path, capsys, changes, code):
    (tmp_path / "widgets.yaml").write_text(BROKEN_WIDGET)
    options = "--steps", "1", "--jobs", "1", "--no-save", "--no-patch"
    assert main(["check", write(tmp_path, *changes), *options]) == code
    assert "widgets.yaml" in capsys.readouterr().out
