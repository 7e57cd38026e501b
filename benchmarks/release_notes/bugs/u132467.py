"""U132467: Server-side apply creates a custom resource while its definition is terminating."""

from wavetank.core.defects.defect import Defect
from wavetank.core.defects.source_edit import SourceEdit

DEFECT = Defect(
    id="U132467",
    name="apply-creates-for-terminating-crd",
    title="Server-side apply creates a custom resource while its definition is terminating.",
    source="kubernetes/kubernetes pull 132467",
    model="kube",
    breaks=(),
    faults="an apply during the deletion of a CustomResourceDefinition",
    edits=(
        SourceEdit(
            "wavetank.model.apiserver.verbs",
            "create_and_respond",
            "response = yield from handle_create(request, call.now, call.terms,",
            (
                "terms = call.terms\n"
                '    if terms.row and "apply-patch" in call.content_type:\n'
                "        terms = evolve(terms, manager=call.manager)\n"
                "    response = yield from handle_create(request, call.now, terms,"
            ),
        ),
        SourceEdit(
            "wavetank.model.apiserver.admission.chain",
            "run_mutating_admission",
            "if terminating_crd is not None:",
            "if terminating_crd is not None and not terms.manager:",
        ),
    ),
    is_benchmark=True,
)
