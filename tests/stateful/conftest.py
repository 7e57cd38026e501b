import pytest

from tests.core.variants.shared_starts import shared_starts  # noqa: F401
from tests.stateful.apps import (  # noqa: F401
    app,
    in_tmp_path,
    no_climb,
    no_questions,
    no_shipped_traces,
    only_singles,
    simulate_documents,
    whole_search,
)


@pytest.fixture(scope="module", autouse=True)
def shares_starts(shared_starts):  # noqa: F811
    """A module that patches the model must override this fixture."""
