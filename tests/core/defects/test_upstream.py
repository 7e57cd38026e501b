"""Each benchmark bug causes visible harm in a scripted run that is harmless on the clean model."""

from importlib import import_module

import pytest

from wavetank.core.defects.bank import all_defects, put_back

BENCHMARK = [defect for defect in all_defects() if defect.is_benchmark]


@pytest.mark.costly
@pytest.mark.parametrize("defect", BENCHMARK, ids=lambda defect: defect.id)
def test_run_shows_harm_only_with_the_defect(defect):
    run = import_module(f"tests.core.defects.upstream.{defect.id.lower()}")
    assert run.harm() is None
    with put_back(defect):
        harm = run.harm()
    assert isinstance(harm, str)
    assert harm.strip()
