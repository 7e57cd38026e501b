import json
from urllib.request import urlopen

from wavetank import serving

with serving(time="manual") as cluster:  # or serving("k8s/")
    cluster.pass_time(60)
    with urlopen(f"{cluster.url}/api/v1/nodes") as response:
        assert len(json.load(response)["items"]) == 3
    assert not cluster.broken  # the violations so far
