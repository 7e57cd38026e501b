from wavetank import Behaviour, FrozenMap, KubeConfig

slow = Behaviour(opens_after=45, ports=(8080,), stops_in=12, memory="200Mi", leaks="1Mi")
config = KubeConfig(behaviours=FrozenMap({"web:1": slow}))
