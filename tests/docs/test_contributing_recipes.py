"""The recipes for a fault, a container behaviour, a remedy and a field work in the source."""

import re
import shutil
from pathlib import Path

import pytest

from tests.docs.pages import blocks
from tests.docs.test_code_blocks import run
from tests.support.paths import ROOT

pytestmark = pytest.mark.costly

DIFFS = {
    block.text.split()[1]: block.text
    for block in blocks(ROOT / "CONTRIBUTING.md")
    if block.language == "diff"
}
"""Each diff of the page, by the file that it changes."""

FAULTS = "model/cluster/failures.py"
CONTAINERS = "model/cluster/containers.py"
KUBELET = "model/kubelet/termination.py"
REMEDY = tuple(
    f"wavetank/engine/fixes/{each}.py" for each in ("placement_remedies", "remedies", "guidance")
)
REFERENCE_CHECK = "invariants/reference/apps/deployment_syncs.py"

MORE_FAULTS = f"""--- {FAULTS}
@@
+@frozen
+class KernelPanic(OfNode):
+    affects = Impact("node", stops=True, counts_as="crash node")
+
+
+@frozen
+class BadGateway(OfProgram):
+    affects = Impact("request", takes_effect=True, response=Response(502, "BadGateway", "EOF"))
+
+
 @frozen
 class CutNode(OfNode):
@@
         request_fault("slow answer", SlowAnswer),
+        request_fault("bad_gateway", BadGateway),
+        fault_rule(
+            "kernel_panic",
+            KernelPanic,
+            lambda plane, action: power_off_node(cast, plane, action.node, "the kernel panicked"),
+            node_choices,
+            _why_not_power_off,
+        ),
"""

DEPLOYMENT = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  podReplacementPolicy: TerminationComplete
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:1"}]}
"""

PANIC_TEST = """
def test_panic(tank_simulation):
    cluster = tank_simulation("web.yaml", start_converged=False, check_model=False)
    cluster.run_for(20)
    pods = cluster.state.pods_of("web")
    assert pods and all(pod.status.container_statuses[0].restart_count for pod in pods)
"""

TOLERANT_DATABASE = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers: [{name: db, image: "postgres:16"}]
      tolerations:
      - key: node.kubernetes.io/unreachable
        operator: Exists
        effect: NoExecute
"""

TOLERATION_TEST = """
def test_db_returns(tank_simulation):
    cluster = tank_simulation("db.yaml", check_model=False)
    cluster.inject("crash_node", cluster.state.pods_of("db")[0].spec.node_name)
    cluster.run_for(420)
    assert cluster.state.serving_pods("db")
"""


@pytest.fixture
def source(tmp_path: Path) -> Path:
    for name in ("wavetank", "model", "invariants", "examples"):
        shutil.copytree(ROOT / name, tmp_path / name, symlinks=True)
    return tmp_path


def apply_diff(diff: str, source: Path) -> None:
    """Apply a diff whose hunks have no line numbers, and match exactly one place each."""
    header, *hunks = diff.split("@@\n")
    path = source / header.split()[1]
    text = path.read_text(encoding="utf-8")
    for hunk in hunks:
        old, new = ("\n".join(re.findall(rf"(?m)^[ {sign}](.*)", hunk)) for sign in "-+")
        assert text.count(old) == 1, f"{header}{old}"
        text = text.replace(old, new)
    path.write_text(text, encoding="utf-8")


def test_every_consumer_finds_a_fault_that_is_declared_in_one_file(source):
    apply_diff(DIFFS[FAULTS], source)
    apply_diff(MORE_FAULTS, source)
    shutil.copy(Path(__file__).with_name("new_fault_checks.py"), source)
    code, printed = run("python -m pytest -q new_fault_checks.py", source)
    assert code == 0, printed
    apply_diff(DIFFS[KUBELET], source)


def test_the_fair_schedule_takes_a_container_action_that_is_declared_once(source):
    apply_diff(DIFFS[CONTAINERS], source)
    annotated = "{annotations: {example.com/panics: ''}, labels:"
    manifest = DEPLOYMENT.replace("  podReplacementPolicy: TerminationComplete\n", "")
    (source / "web.yaml").write_text(manifest.replace("{labels:", annotated))
    (source / "test_panic.py").write_text(PANIC_TEST)
    code, printed = run("python -m pytest -q test_panic.py", source)
    assert code == 0, printed


def test_a_new_remedy_is_tried_and_printed_as_a_patch(source):
    for path in REMEDY:
        apply_diff(DIFFS[path], source)
    (source / "db.yaml").write_text(TOLERANT_DATABASE)
    (source / "test_db.py").write_text(TOLERATION_TEST)
    code, printed = run("python -m pytest -q test_db.py --tank-fix-seconds 120", source)
    assert code == 1 and "Deployment db: tolerationSeconds: 300" in printed, printed
    code, printed = run("patch -p0 < traces/fixes.patch && python -m pytest -q test_db.py", source)
    assert code == 0, printed


def test_a_new_field_changes_rollouts_and_needs_its_reference_check(source):
    for path in DIFFS.keys() - {FAULTS, CONTAINERS, KUBELET, *REMEDY, REFERENCE_CHECK}:
        apply_diff(DIFFS[path], source)
    (source / "web.yaml").write_text(DEPLOYMENT)
    hunt = "wavetank hunt web.yaml --start-converged --user-operations rollout --steps 1500"
    code, printed = run(f"{hunt} --jobs 1 --no-save", source)
    assert code == 1 and "deployment_scales_replicasets_per_strategy" in printed, printed

    apply_diff(DIFFS[REFERENCE_CHECK], source)
    code, printed = run(f"{hunt} --jobs 1 --no-save", source)
    assert code == 0, printed

    (source / "web.yaml").write_text(DEPLOYMENT.replace("TerminationComplete", "Never"))
    code, printed = run(hunt, source)
    assert code == 2 and "TerminationComplete" in printed, printed
