"""One cluster for many clients, for it is quicker so."""

from collections.abc import Iterator

import pytest

from wavetank.programs.serve import Cluster, serving


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    """Three nodes, served; whatever is done to it, no invariant is broken."""
    with serving() as served:
        yield served
        served.rest()
        assert not served.broken, [each.words for each in served.broken]
