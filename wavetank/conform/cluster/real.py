"""Stories lived through by a real kube-controller-manager and kube-scheduler, many side by side.

Rules of this file: there is no kubelet; stories say what pods do. Each has its own second of the
round for its moves, and is looked at just before the next.
"""

from __future__ import annotations

import json
import subprocess
import time
from collections.abc import Generator, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from random import Random
from typing import Any

from wavetank.bad_input import BadInput
from wavetank.conform.cluster.modelled import FLAGS
from wavetank.conform.cluster.pictures import ROUND
from wavetank.conform.cluster.stage import Stage
from wavetank.conform.cluster.themes import moves, themes
from wavetank.conform.kubernetes.record.real_server import PATIENCE_S, RealApiServer, running
from wavetank.conform.kubernetes.record.tape import Tape

CONTROLLERS = (
    "cronjob daemonset deployment disruption endpoint endpointslice garbagecollector job namespace "
    "persistentvolume-binder pv-protection pvc-protection replicaset replicationcontroller "
    "resourcequota statefulset ttl-after-finished"
)
GATES = "--feature-gates=MaxUnavailableStatefulSet=true"
"""What the model has, and 1.34 only on request."""

PROGRAMS = {
    "kube-controller-manager": (
        f"--controllers={','.join(CONTROLLERS.split())}",
        GATES,
        "--pvclaimbinder-sync-period=3s",
        "--concurrent-namespace-syncs=30",
        *(f"--{flag}={value}" for flag, value in FLAGS.items()),
    ),
    "kube-scheduler": (),
}
"""What runs beside the API server, with its own options."""

LATEST = 3
"""Seconds: a story whose turn comes later than that, on a busy machine, ends there."""

_OF_BOTH = ("--leader-elect=false", "--secure-port=0", "--kube-api-qps=500", "--kube-api-burst=500")


@contextmanager
def control_plane(folder: Path) -> Iterator[RealApiServer]:
    """The programs of this folder at work, until the end of the block. Raises ``BadInput``."""
    for name in ("kube-apiserver", *PROGRAMS):
        if not (folder / name).is_file():
            raise BadInput(f"--record {folder}: expected a folder with the program {name}")
    with running(str(folder / "kube-apiserver"), None, GATES) as server, ExitStack() as started:
        cluster = {
            "server": f"https://127.0.0.1:{server.port}",
            "certificate-authority": server.certificate,
        }
        config = {
            "current-context": "it",
            "contexts": [{"name": "it", "context": {"cluster": "it", "user": "it"}}],
            "clusters": [{"name": "it", "cluster": cluster}],
            "users": [{"name": "it", "user": {"token": server.token}}],
        }
        path = Path(server.certificate).with_name("kubeconfig")
        path.write_text(json.dumps(config))
        for name, options in PROGRAMS.items():
            command = [str(folder / name), f"--kubeconfig={path}", *_OF_BOTH, *options]
            process = started.enter_context(subprocess.Popen(command, stderr=subprocess.DEVNULL))
            started.callback(process.kill)
        _wait_for_the_collector(Tape(server, "start", managed=False))
        yield server


def _wait_for_the_collector(tape: Tape) -> None:
    """It is the last to begin."""
    maps = f"/api/v1/namespaces/{tape.namespace}/configmaps"
    owner = {"apiVersion": "v1", "kind": "Pod", "name": "gone", "uid": "gone"}
    tape.unrecorded("POST", maps, {"metadata": {"name": "left", "ownerReferences": [owner]}})
    for _ in range(PATIENCE_S):
        time.sleep(1)
        if tape.unrecorded("GET", f"{maps}/left")[0] == 404:
            return
    raise BadInput(f"kube-controller-manager does not work after {PATIENCE_S} s")


def recorded(
    server: RealApiServer, about: Sequence[str], seed: int, rounds: int
) -> Iterator[list[Any]]:
    """A story for each of these themes: all as far as they are, after each move and look.

    An object that is as it was is written as its place in the picture before.
    """
    send, start = Tape(server, f"seed-{seed}", managed=False).unrecorded, int(time.time()) + 2
    stories, agenda = [], []
    for place, theme in enumerate(about):
        name, kinds = f"{theme}-{seed}-{place}", themes()[theme]["kinds"]
        begins = start + place % (4 * ROUND)  # the first round is the most work
        story = {"name": name, "release": server.release, "kinds": kinds, "begins": begins}
        stories.append(story | {"rounds": (told := list[Any]())})
        life = _life(Stage(send, name, kinds, begins), theme, told)
        for number in range(rounds):
            agenda += [(begins + ROUND * number + at, life) for at in (0, ROUND - 1)]
    for when, life in sorted(agenda, key=lambda each: each[0]):
        time.sleep(max(0, when - time.time()))
        if time.time() > when + LATEST:
            life.close()
        next(life, None)
        yield stories


def _life(stage: Stage, theme: str, rounds: list[Any]) -> Generator[None, None, None]:
    """Moves and looks by turns, which are added to ``rounds``."""
    random, before = Random(stage.name), list[Any]()
    while True:
        made = moves(theme, random, stage, len(rounds))
        for move in made:
            stage.move(*move)
        yield
        now = stage.look()
        seen = [before.index(each) if each in before else each for each in now]
        rounds.append({"moves": made, "seen": seen})
        before = now
        yield
