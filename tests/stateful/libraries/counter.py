"""A client in another file than its test."""

import time


def add_one(api):
    number = int(api.read_namespaced_config_map("hits", "default").data["n"])
    time.sleep(1)
    api.patch_namespaced_config_map("hits", "default", {"data": {"n": str(number + 1)}})
