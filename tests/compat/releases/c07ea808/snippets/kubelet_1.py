from wavetank.model.cluster.config import KubeConfig
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.behaviour import Behaviour

slow = Behaviour(opens_after=45, ports=(8080,), stops_in=12, memory=200 << 20, leaks=1 << 20)
KubeConfig(behaviours=FrozenMap({"web:1": slow}))
