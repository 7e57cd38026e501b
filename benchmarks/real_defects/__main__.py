"""Reproduce the defects of docs/reference/real-defects.md on a real kube-apiserver and etcd.

    python -m benchmarks.real_defects DIR [NAME...]

DIR has the Kubernetes binaries, and etcd is on the PATH. Everything listens on 127.0.0.1. Each case
runs twice, and counts only if the control run, which lacks its trigger, does not show the symptom.
"""

from __future__ import annotations

import argparse

from benchmarks.real_defects import controllers, devices
from benchmarks.real_defects.cluster import Case, Cluster
from wavetank.programs.kubernetes.releases import find_release
from wavetank.selftest.conformance.kubernetes.record.real_server import run_api_server

CASES: dict[str, Case] = {
    each.__name__.replace("_", "-"): each for each in (*controllers.CASES, *devices.CASES)
}


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("folder")
    parser.add_argument("names", nargs="*")
    options = parser.parse_args()
    if unknown := [each for each in options.names if each not in CASES]:
        parser.error(f"no case is called {unknown[0]}; choose from {', '.join(CASES)}")
    release = find_release(options.folder)
    with run_api_server(str(release.scheduler.with_name("kube-apiserver"))) as server:

        def shows_symptom(name: str, *, has_trigger: bool) -> bool:
            with Cluster(server, release, has_trigger=has_trigger) as cluster:
                return CASES[name](cluster)

        for name in options.names or CASES:
            try:
                if not shows_symptom(name, has_trigger=True):
                    verdict = "not reproduced"
                elif shows_symptom(name, has_trigger=False):
                    verdict = "cannot be judged: the control run has the symptom too"
                else:
                    verdict = "reproduced"
            except TimeoutError as error:
                verdict = f"cannot be judged: {error}"
            print(f"{name} on {release.version}: {verdict}", flush=True)


if __name__ == "__main__":
    main()
