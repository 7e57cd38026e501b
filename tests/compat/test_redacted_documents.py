"""A program can still put placeholders into an object, as the readers of 0.6.0 did."""

from wavetank.manifests.documents import Document
from wavetank.manifests.located_yaml import SourceLocation
from wavetank.manifests.secret_values import SecretValues


def test_a_redacted_document_leads_to_the_original():
    secrets = SecretValues()
    secrets.add(["Zq7-hunter2"])
    data = {"apiVersion": "v1", "kind": "ConfigMap", "data": {"copy": "Zq7-hunter2"}}
    redacted = secrets.redact_document(Document.of(data, SourceLocation("a.yaml", 1, 1)))
    assert redacted.item.plain()["data"] == {"copy": "redacted_1"}
    assert redacted.place.as_written().data() == data
