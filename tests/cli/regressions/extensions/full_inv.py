from collections.abc import Iterator

from wavetank import always


@always("kube", source="me")
def clock_stays_small(plane) -> Iterator[str]:
    """The clock never passes 100."""
    if plane.clock > 100:
        yield f"clock is {plane.clock}"
