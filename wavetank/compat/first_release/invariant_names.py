"""Invariants of release 07ac9cd9 that have another name now."""

RENAMED_INVARIANTS = {
    "api_server_catches_up_with_etcd": "etcds_members_agree",
    "api_server_is_behind_etcd": "an_api_server_is_behind_etcd",
    "api_server_never_goes_back": "api_servers_never_go_back",
    "api_server_sees_what_etcd_has": "api_servers_show_what_etcd_has",
    "etcd_changes_its_leader_under_the_api_server": "etcd_changes_its_leader_under_an_api_server",
    "no_overcommit_at_bind": "the_scheduler_binds_where_the_pod_fits",
}
