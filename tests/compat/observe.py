"""Measurements that are taken in the same way from an old release and from the current code.

The frozen fixtures hold their results, so these functions must not change what they compute.
"""

import json
from hashlib import blake2b


def key_paths(data, path="$"):
    """Return the path of every key in a JSON value, with ``[]`` for the items of a list."""
    if isinstance(data, list):
        return set().union(*(key_paths(item, f"{path}[]") for item in data))
    if isinstance(data, dict):
        below = (key_paths(value, f"{path}.{key}") for key, value in data.items())
        return {f"{path}.{key}" for key in data}.union(*below)
    return set()


def hunted_actions(world, driver, seed, steps, defect=None, generates=True):
    """Run a hunt, and return the number of its actions and a digest of them in order."""
    from wavetank.hunts.hunt import HuntOptions, hunt
    from wavetank.hunts.request import HuntRequest
    from wavetank.traces.codec import to_json_data

    order = HuntRequest.of(world=world, budget=str(steps), seed=seed, driver=driver, defect=defect)
    runs = []

    def record(run):
        runs.append([[order.layer.name_of(action), to_json_data(action)] for action in run.actions])

    swarm = order.swarm if generates else None
    ground = HuntOptions(
        order.variants, order.names, swarm, driver=driver, shrinks=False, on_run=record
    )
    hunt(
        order.layer,
        order.config,
        order.asked,
        budget=order.budget,
        seed=seed,
        defect=order.defect,
        ground=ground,
    )
    digest = blake2b(json.dumps(runs).encode(), digest_size=8).hexdigest()
    return {"actions": sum(map(len, runs)), "digest": digest}
