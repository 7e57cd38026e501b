"""Public names of earlier releases that have no successor, with the reason for each group.

A key is a module, and its value the removed names; ``*`` means the whole module. Everything else
in ``releases/*/names.json`` must resolve.
"""

REMOVED = {
    "Hand-written readers of a few manifest fields. The API codec reads whole objects now.": {
        "wavetank.manifests.kinds": "*",
        "wavetank.manifests.pods": "*",
        "wavetank.manifests.schema": "*",
    },
    "Steps over a process's outbox and an informer's pending events. Processes now run programs, "
    "and informers read a watch cache, so the state has neither.": {
        "model.control_plane.cast": "Send",
        "model.control_plane.commit": "fan_out listed take_effect",
        "model.control_plane.plane": "Answer Ticket",
        "model.control_plane.processes": "answer send",
        "model.control_plane.users": "Asked deleted node_removed pod_deleted",
    },
    "Request handling that read the store directly. Handlers are now programs that query etcd.": {
        "model.api.creation": "WITHOUT_GENERATION namespace_terminating",
        "model.api.server": "prepare",
    },
    "Glue that executed each write twice, in the control plane and in etcd. The API servers are "
    "now ordinary clients of etcd.": {
        "model.control_plane.over_etcd": "send_to_etcd settle tries_again",
        "model.worlds.full": "LiftedRule RENAMED raft_rules",
        "model.worlds.full_world": "group_moved plane_moved time_out_write waits_for_etcd",
    },
    "Steps over etcd servers that were kept beside the Raft group and spoke a simplified API. A "
    "server is now the application of its member, and speaks etcd's API.": {
        "invariants.etcd": "Servers",
        "model.etcd.client_actions": "transaction_of",
        "model.etcd.cluster": "invoke serve_reads start_server",
        "model.etcd.quiet": "work_off",
        "model.etcd.server": "Request apply_request",
        "model.etcd.watch_actions": "watch_of",
    },
    "Parts of a member's step that worked on the whole group. step_member now does all of it.": {
        "model.raft.group": "absorb apply_committed hear_disk release start_member values_in",
        "model.raft.storage": "stable_of",
    },
    "Parts of simplified controllers and of a scheduler without plugins, since rewritten after "
    "their upstream sources.": {
        "model.controllers.budget": "fail_safe",
        "model.controllers.disruption": "RECHECK_SECONDS",
        "model.controllers.garbage_collector": "DEPENDENTS Memory OWNERS",
        "model.kubelet.kubelet": "may_confirm_deletion",
        "model.scheduler.filters": "FILTERS rejection",
        "model.scheduler.scheduler": "score_of",
    },
    "Domains of positional actions. Actions now name their subject.": {
        "model.control_plane.containers": "SLOTS",
        "model.control_plane.users": "POSITIONS",
        "model.control_plane.work": "POSITIONS",
    },
    "Hand-written shortcuts that every Rule and every state's normal form now provide.": {
        "model.control_plane.calm": "plane_shape",
        "model.control_plane.listing": "ShortcutRule",
    },
    "Tuning constants of algorithms that were replaced. No value would have any effect.": {
        "invariants.kube_feasibility": "SOLVER_MS",
        "wavetank.drivers.random_walk": "RARER",
        "wavetank.histories": "EDN_LINE",
        "wavetank.hunt": "CALM_EVERY",
        "wavetank.manifests.source": "NODES_MAX",
        "wavetank.views.kube": "API_SERVER",
    },
    "A list of invariant files, which are now found by folder.": {
        "wavetank.conform.kubelet.modelled": "LOOKING_ON",
    },
    "The cache of compiled methods that was patched into a private module of attrs.": {
        "wavetank.cli.compiled": "Compiled MOST OURS PLACE SALT",
    },
}
