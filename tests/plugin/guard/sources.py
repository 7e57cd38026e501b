"""The texts that the guarded sessions share."""

SHOP = """
import json, os
from contextlib import suppress
from urllib.request import Request, urlopen

def server(path=None):
    with open(path or os.environ.get("KUBECONFIG") or os.path.expanduser("~/.kube/config")) as file:
        return json.load(file)["clusters"][0]["cluster"]["server"]

def delete(name, url=None):
    urlopen(Request(f"{url or server()}/{name}", method="DELETE"), timeout=20).close()

def quietly(name, url=None):
    with suppress(Exception):
        delete(name, url)
"""

START = """
import asyncio, atexit, gc, os, subprocess, sys, threading, weakref
from concurrent.futures import ThreadPoolExecutor
import pytest
import shop
from wavetank import allow_real_cluster
"""

REFUSED = "wavetank has refused requests outside its tests"
