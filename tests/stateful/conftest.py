from tests.stateful.apps import (  # noqa: F401
    app,
    in_tmp_path,
    no_questions,
    only_singles,
    simulate_documents,
    whole_search,
)
