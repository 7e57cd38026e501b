"""Why a host is not ready, or an operation on it has failed. This module imports Raft."""

from __future__ import annotations

from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.etcd_endpoints import etcd_voters
from wavetank.model.cluster.etcdctl import RemoveMember
from wavetank.model.cluster.host_status import host_status
from wavetank.model.cluster.hosts import all_hosts, planned_stop_of
from wavetank.model.cluster.infrastructure import BOOTING
from wavetank.report.explanation.causes import Cause, CauseKind, control_plane_causes
from wavetank.report.explanation.etcd import explain_etcd
from wavetank.report.explanation.history import History


def explain_unready_host(history: History, host: str) -> list[Cause]:
    """Return why a host is not ready; [] if it is."""
    plane = history.plane

    def obstacle(state: ControlPlane) -> str:
        is_known = any(each.name == host for each in all_hosts(state))
        return host_status(state, host).why_not_ready if is_known else ""

    if not (text := obstacle(plane)):
        return []
    status = host_status(plane, host)
    if status.has_booted and (causes := explain_etcd(history)):
        return causes
    stop = planned_stop_of(plane, host)
    trigger = history.disturbance_that_changed(obstacle)
    advice = "stop when a host does not come back, or replace that host"
    if stop is not None and stop.phase == BOOTING and status.has_power:
        text += f", which takes {plane.config.boot_seconds_of(host)} s in this run"
        advice = "wait longer"
    elif status.has_booted and status.member not in etcd_voters(plane):
        advice = "add a member on the host with etcdctl.member_add, and promote it"
        removal = history.last_disturbance(
            lambda each: isinstance(each, RemoveMember) and plane.host_of(each.member) == host
        )
        trigger = removal or trigger
    return control_plane_causes(CauseKind.API_SERVER_DOWN, text, advice, trigger)
