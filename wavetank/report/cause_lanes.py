"""Chooses the lanes that show why a user's check has failed on a control plane with hosts.

The loss of one host changes dozens of components. The lanes come from the model's obstacles, which
the cause is worded from too.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.control_plane_health import controller_obstacles, write_obstacles
from wavetank.model.cluster.controller_registry import component_name_of
from wavetank.model.cluster.etcd_endpoints import etcd_voters
from wavetank.model.cluster.obstacles import Obstacle, ObstacleKind
from wavetank.report.explanation.control_plane import by_importance
from wavetank.report.model_views.kube_lanes import CONTROL_PLANE_LANE, process_lane, server_lane
from wavetank.report.model_views.raft import member_lane
from wavetank.report.timeline import Timeline

_ETCD_OBSTACLES = (ObstacleKind.NO_QUORUM, ObstacleKind.NO_ETCD_LEADER, ObstacleKind.SLOW_DISK)
"""The obstacles in etcd that need not name a member."""


def cause_lanes(timeline: Timeline, *, has_read_objects: bool) -> dict[str, str]:
    """Return the ID and the host of each lane that the failure at the last step is about.

    An obstacle in etcd hides those of its clients. A check that has read no object may be about
    etcd even if that works.
    """
    plane = timeline.control_plane(-1)
    obstacles = write_obstacles(plane) or controller_obstacles(plane)
    in_etcd = [each for each in obstacles if each.kind in _ETCD_OBSTACLES or each.member]
    lanes = {CONTROL_PLANE_LANE.identity: ""}
    for obstacle in in_etcd or obstacles:
        lanes.update(_obstacle_lanes(plane, obstacle))
    if plane.etcd is not None and (in_etcd or not has_read_objects):
        voters = {*etcd_voters(timeline.control_plane(0)), *etcd_voters(plane)}
        for member in plane.etcd.group.ids:
            if member in voters or plane.host_of(member):  # the others have never joined
                lanes[member_lane(member).identity] = plane.host_of(member)
    return lanes


def _obstacle_lanes(plane: ControlPlane, obstacle: Obstacle) -> Iterator[tuple[str, str]]:
    if obstacle.server:
        yield server_lane(obstacle.server).identity, plane.host_of(obstacle.server)
    # The replicas of one component stand for all that the obstacle stops.
    first = by_importance(obstacle.components)[:1]
    for name in plane.names:
        if component_name_of(name) in first:
            yield process_lane(name).identity, plane.host_of(name)
