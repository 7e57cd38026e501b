"""A reconcile loop like controller-runtime's: Sites come from a cache, and children are watched."""

import json
import sys
import threading
import time
from contextlib import suppress
from http.client import HTTPConnection, HTTPException

from tiny import PREFIX, SERVER, SITES, Failed, request

sites, changed = {}, threading.Event()


def list_and_watch(collection, cache):
    version = "?resourceVersion=0"
    while True:
        with suppress(Failed, OSError, HTTPException, KeyError, ValueError):
            listed, version = request("GET", collection + version), ""
            cache.clear()
            cache.update({each["metadata"]["uid"]: each for each in listed["items"]})
            changed.set()
            connection, since = HTTPConnection(SERVER), listed["metadata"]["resourceVersion"]
            connection.request("GET", f"{PREFIX}{collection}?watch=true&resourceVersion={since}")
            for event in map(json.loads, connection.getresponse()):
                cache[uid := event["object"]["metadata"]["uid"]] = event["object"]
                if event["type"] == "DELETED":
                    del cache[uid]
                changed.set()
        time.sleep(0.5)


def run(reconcile, *owned):
    for arguments in ((SITES, sites), *((each, {}) for each in owned)):
        threading.Thread(target=list_and_watch, args=arguments, daemon=True).start()
    delay = None
    while True:
        changed.wait(delay)
        changed.clear()
        try:
            for site in list(sites.values()):
                reconcile(site)
            delay = None
        except Failed as error:
            print("Reconciler error:", error, file=sys.stderr, flush=True)
            delay = min(2 * (delay or 0.05), 60)
