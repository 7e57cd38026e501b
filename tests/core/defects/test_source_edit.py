"""A source edit changes one function of the model, and only while its defect is injected."""

import pytest

from wavetank.core.defects import Defect, SourceEdit
from wavetank.core.defects.bank import put_back
from wavetank.model.cluster.users import Cordon, workload_display_name
from wavetank.model.interface import Model

USERS = "wavetank.model.cluster.users"


def defect_with(*edits):
    return Defect(id="X1", name="x", title="", source="", model="kube", breaks=(), edits=edits)


def test_an_edit_reaches_references_that_were_taken_before():
    with put_back(defect_with(SourceEdit(USERS, "workload_display_name", '" ".join', '"-".join'))):
        assert workload_display_name("default/web") == "Deployment-default/web"
    assert workload_display_name("default/web") == "Deployment default/web"


@pytest.mark.parametrize("name", ["no_such_name", "queue.no_such_name"])
def test_an_edit_that_uses_an_unknown_name_is_reported(name):
    edit = SourceEdit("wavetank.model.scheduler.scheduler", "schedule_one", "queue.is_gated", name)
    with pytest.raises(LookupError, match=f"no name '{name}'"), put_back(defect_with(edit)):
        pass


def test_two_edits_of_one_method_both_apply():
    first = SourceEdit(USERS, "Cordon.sentence", "a user", "a robot")
    second = SourceEdit(USERS, "Cordon.sentence", "cordons", "paints")
    with put_back(defect_with(first, second)):
        assert Cordon("n1").sentence() == "a robot paints node n1"
    assert Cordon("n1").sentence() == "a user cordons node n1"


@pytest.mark.parametrize(
    ("function", "old", "message"),
    [("Model.step", "no such text", "0 times"), ("Model.missing", "x", "has no function")],
)
def test_an_outdated_edit_is_reported(function, old, message):
    defect = defect_with(SourceEdit(Model.__module__, function, old, ""))
    with pytest.raises(LookupError, match=message), put_back(defect):
        pass
