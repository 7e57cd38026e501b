"""Rule table of the control plane, for both the atomic store and a replicated etcd."""

from __future__ import annotations

from wavetank.model.cluster.api_requests import REQUEST_RULE
from wavetank.model.cluster.behaviour_change import SET_BEHAVIOUR_RULE
from wavetank.model.cluster.client_requests import client_request_rule
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.containers import container_rules
from wavetank.model.cluster.controller_registry import ControllerRegistry
from wavetank.model.cluster.corruption import corruption_rules
from wavetank.model.cluster.edit_operations import edit_rules
from wavetank.model.cluster.failures import failure_rules
from wavetank.model.cluster.host_faults import host_fault_rules
from wavetank.model.cluster.kubectl_create import kubectl_create_rule
from wavetank.model.cluster.kubectl_read import kubectl_read_rule
from wavetank.model.cluster.memory_exhaustion import memory_exhaustion_rule
from wavetank.model.cluster.node_pool import node_pool_rules
from wavetank.model.cluster.node_supply import NODE_SUPPLY_RULES
from wavetank.model.cluster.pod_kills import POD_KILL_RULES
from wavetank.model.cluster.process_actions import process_rules
from wavetank.model.cluster.rare_user_operations import rare_user_operation_rules
from wavetank.model.cluster.real_components import real_component_rules
from wavetank.model.cluster.restore import restore_rules
from wavetank.model.cluster.rollout_restart import rollout_restart_rule
from wavetank.model.cluster.servers import api_server_rules
from wavetank.model.cluster.spot_nodes import SPOT_RECLAIM_RULE
from wavetank.model.cluster.stalls import stall_rules
from wavetank.model.cluster.suspension import suspension_rules
from wavetank.model.cluster.users import drain_once_rule, user_rules
from wavetank.model.cluster.worker_operations import worker_operation_rules
from wavetank.model.cluster.zone_loss import zone_loss_rule
from wavetank.model.interface import Row


def control_plane_rules(cast: ControllerRegistry) -> tuple[Row[ControlPlane], ...]:
    """Return all rules: normal work, container actions, user operations and faults."""
    return (
        *process_rules(cast),
        *container_rules(),
        *user_rules(cast),
        *rare_user_operation_rules(cast),
        *failure_rules(cast),
        *api_server_rules(cast),
        *stall_rules(),
        *corruption_rules(),
        *restore_rules(),
        *edit_rules(cast),
        *suspension_rules(),
        *real_component_rules(cast),
        REQUEST_RULE,
        rollout_restart_rule(cast),
        *node_pool_rules(cast),
        zone_loss_rule(cast),
        SET_BEHAVIOUR_RULE,
        drain_once_rule(cast),
        memory_exhaustion_rule(cast),
        SPOT_RECLAIM_RULE,
        *NODE_SUPPLY_RULES,
        *host_fault_rules(cast),
        client_request_rule(cast),
        *worker_operation_rules(cast),
        kubectl_read_rule(cast),
        kubectl_create_rule(cast),
        *POD_KILL_RULES,
    )
