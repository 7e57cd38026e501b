"""Init containers need what they name as well."""

from wavetank.checks.rules.dependencies import check_dependencies
from wavetank.manifests.read import read_manifests_text

WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      initContainers:
      - {name: init, image: "init:1", envFrom: [{configMapRef: {name: settings}}]}
      containers:
      - {name: web, image: "web:1"}
"""
SETTINGS = "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\n"


def test_missing_config_map_of_an_init_container_is_reported() -> None:
    (cause,) = check_dependencies(read_manifests_text([("f", WEB)]))
    assert "ConfigMap settings" in " ".join(cause.story)
    assert not list(check_dependencies(read_manifests_text([("f", WEB + SETTINGS)])))
