"""Shorthand for a plain test, which reads objects as JSON. It uses only the public API."""

from wavetank import encode_object


class Json(dict):
    """An object as JSON. ``pod["spec.containers.0.image"]`` is None if a part is missing."""

    def __missing__(self, path):
        value = self
        for key in path.split("."):
            if not value:
                return None
            value = value[int(key)] if isinstance(value, list) else value.get(key)
        return value

    @property
    def name(self):
        return self["metadata.name"]

    @property
    def uid(self):
        return self["metadata.uid"]

    @property
    def owners(self):
        return [each["name"] for each in self["metadata"].get("ownerReferences", ())]

    def condition(self, type):
        return Json(next((c for c in self["status.conditions"] or () if c["type"] == type), {}))

    def is_true(self, type):
        return self.condition(type)["status"] == "True"


class Cluster:
    """What ``tank_simulation`` returns, with calls that assert their success."""

    def __init__(self, simulation):
        self._simulation = simulation

    def __getattr__(self, name):
        return getattr(self._simulation, name)

    def get(self, reference):
        """Return ``Pod/web`` or ``Pod/other/web``. It is empty if the object does not exist."""
        found = self.state.get(*reference.split("/", 1))
        return Json({} if found is None else encode_object(found))

    def list(self, kind, **labels):
        """Return the objects of a kind that have these labels, in all namespaces."""
        return [
            Json(encode_object(each))
            for each in self.state.objects(kind)
            if all(each.metadata.labels.get(key) == value for key, value in labels.items())
        ]

    def names(self, kind, **labels):
        return [each.name for each in self.list(kind, **labels)]

    def ready_pods(self, **labels):
        ready = (each for each in self.list("Pod", **labels) if each.is_true("Ready"))
        return [each for each in ready if not each["metadata.deletionTimestamp"]]

    def ready_images(self):
        return sorted(each["spec.containers.0.image"] for each in self.ready_pods())

    def apply(self, *objects):
        for each in objects:
            assert self.kubectl.apply(each), f"not applied: {each}"

    def patch(self, reference, patch, **options):
        assert self.kubectl.patch(reference.lower(), patch, **options), f"{reference}: {patch}"

    def delete(self, reference, **options):
        assert self.kubectl.delete(reference.lower(), **options), f"{reference} was not deleted"

    def assert_rejected(self, obj, message):
        with self.kubectl.expect_rejection(message):
            self.kubectl.apply(obj)

    def wait(self, condition, within=60):
        assert self.run_until(condition, within=within), f"not true within {within} s"

    def wait_for(self, reference, path, value, within=60):
        """Wait until a field has this value."""
        is_reached = self.run_until(lambda: self.get(reference)[path] == value, within=within)
        assert is_reached, f"{reference}: {path} is {self.get(reference)[path]!r}, not {value!r}"

    def wait_for_ready(self, count, **labels):
        """Wait until exactly this many pods are ready, and return them."""
        self.wait(lambda: len(self.ready_pods(**labels)) == count)
        return self.ready_pods(**labels)
