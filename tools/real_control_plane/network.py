"""The machines, as network namespaces on one bridge, and the cuts between them.

Call nothing here before ``require_isolation`` has passed: it mounts a file system, and changes the
network and the firewall of the namespaces that it is in.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from tools.real_control_plane.layout import PEER_PORT, RECORDER_ADDRESS, address_of, machine_of_node
from tools.real_nodes.cluster import create_hub
from tools.real_nodes.processes import STATE, shell


def create_network(machines: Iterable[int]) -> None:
    create_hub(RECORDER_ADDRESS)
    for machine in machines:
        name = f"host{machine}"
        shell(f"""
            ip netns add {name}
            ip link add {name} type veth peer name eth0 netns {name}
            ip link set {name} master hub up
            ip -n {name} link set lo up
            ip -n {name} link set eth0 up
            ip -n {name} address add {address_of(machine)}/24 dev eth0
            touch {STATE}/{name}.uts
            unshare --uts={STATE}/{name}.uts hostname {name}
        """)


def enter(machine: int) -> tuple[str, ...]:
    """Return the prefix that runs a command on a machine, whose name a Lease then shows."""
    return ("nsenter", f"--net=/run/netns/host{machine}", f"--uts={STATE}/host{machine}.uts")


def cut_rules(machines: Collection[int], direction: str, peers_only: bool) -> list[str]:
    """Return the nftables rules that separate a group of machines from all other addresses."""
    group = "{ " + ", ".join(map(address_of, machines)) + " }"
    matches = []
    if direction != "inbound":
        matches.append(f"ip saddr {group} ip daddr != {group}")
    if direction != "outbound":
        matches.append(f"ip daddr {group} ip saddr != {group}")
    if peers_only:
        ends = ("dport", "sport")
        matches = [f"{match} tcp {end} {PEER_PORT}" for match in matches for end in ends]
    return [f"{match} drop" for match in matches]


def drop_between_machines(rules: Collection[str]) -> None:
    _add_rules(["forward"], rules)


def drop_everywhere(rules: Collection[str]) -> None:
    """Also drop the packets of the recorder, which is on the bridge itself."""
    _add_rules(["forward", "input", "output"], rules)


def end_cuts() -> None:
    _delete_table("cuts")


def cut_node(node: int) -> None:
    """Only TCP is dropped, so that the node's containers can still report to the recorder."""
    rules = cut_rules([machine_of_node(node)], "both", peers_only=False)
    _add_rules(["input", "output"], [f"ip protocol tcp {rule}" for rule in rules], f"n{node}")


def heal_node(node: int) -> None:
    _delete_table(f"n{node}")


def _delete_table(table: str) -> None:
    shell(f"nft 'add table bridge {table}; delete table bridge {table}'")


def _add_rules(hooks: Iterable[str], rules: Collection[str], table: str = "cuts") -> None:
    body = "; ".join(rules)
    chains = [f"chain {hook} {{ type filter hook {hook} priority 0; {body}; }};" for hook in hooks]
    shell(f"nft 'table bridge {table} {{ {' '.join(chains)} }}'")
