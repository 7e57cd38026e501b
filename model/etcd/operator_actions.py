"""The action and rule for an operator's requests to etcd.

A task is identified by its name, which is stored in traces. The operator acts as root and gives up
on any response that does not arrive immediately.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from wavetank.model.etcd.auth import CLIENTS, ROOT
from wavetank.model.etcd.auth_requests import (
    AuthDisable,
    Authenticate,
    Permission,
    RoleAdd,
    RoleDelete,
    RoleGrantPermission,
    RoleRevokePermission,
    UserAdd,
    UserChangePassword,
    UserDelete,
    UserGrantRole,
    UserRevokeRole,
)
from wavetank.model.etcd.call import Call
from wavetank.model.etcd.cluster import EtcdWorld, send
from wavetank.model.etcd.maintenance_requests import (
    CORRUPT,
    NOSPACE,
    Alarm,
    Defragment,
    HashKV,
    MoveLeader,
    Status,
)
from wavetank.model.etcd.member_requests import (
    MemberAdd,
    MemberList,
    MemberPromote,
    MemberRemove,
    MemberUpdate,
)
from wavetank.model.etcd.membership import peer_of
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.observed import GaveUp
from wavetank.model.etcd.raft_adapter import newest_configuration
from wavetank.model.etcd.requests import Compact, Request, prefixed
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action, Rule, Transition
from wavetank.model.semantic_types import MemberId
from wavetank.model.values import frozen

OPERATOR = "operator"
"""The operator's client name."""

_USER = "client 1"

_Task = Callable[[Store, MemberId], Request]

_TASKS: Mapping[str, Mapping[str, _Task]] = {
    "compaction": {"compact the history": lambda store, _: Compact(store.revision)},
    "defragmentation": {"defragment": lambda store, _: Defragment()},
    "alarms": {
        "raise NOSPACE for {}": lambda store, member: Alarm("activate", NOSPACE, member),
        "end NOSPACE for {}": lambda store, member: Alarm("deactivate", NOSPACE, member),
    },
    "auth": {
        "take all rights from clients": lambda store, _: RoleRevokePermission(
            CLIENTS, *prefixed("")
        ),
        "let clients only read": lambda store, _: RoleGrantPermission(
            CLIENTS, Permission("read", *prefixed(""))
        ),
        "let clients read and write a": lambda store, _: RoleGrantPermission(
            CLIENTS, Permission("readwrite", "a")
        ),
        "disable authentication": lambda store, _: AuthDisable(),
    },
    "members": {
        "add {}": lambda store, member: MemberAdd(peer_of(member)),
        "add {} as a learner": lambda store, member: MemberAdd(peer_of(member, is_learner=True)),
        "promote {}": lambda store, member: MemberPromote(member),
        "remove {}": lambda store, member: MemberRemove(member),
        "give {} another address": lambda store, member: MemberUpdate(
            member, ("http://other:2380",)
        ),
    },
    "leader": {"let {} lead": lambda store, member: MoveLeader(member)},
    "status": {
        "hash its keys": lambda store, _: HashKV(),
        "tell its status": lambda store, _: Status(),
        "list the members": lambda store, _: MemberList(),
    },
    "users": {
        "take the role from client 1": lambda store, _: UserRevokeRole(_USER, CLIENTS),
        "give the role to client 1": lambda store, _: UserGrantRole(_USER, CLIENTS),
        "make client 1 root": lambda store, _: UserGrantRole(_USER, ROOT),
        "change the password of client 1": lambda store, _: UserChangePassword(_USER, "another"),
        "give client 1 a token": lambda store, _: Authenticate(_USER),
        "delete client 1": lambda store, _: UserDelete(_USER),
        "add client 1": lambda store, _: UserAdd(_USER),
        "delete the role of clients": lambda store, _: RoleDelete(CLIENTS),
        "add the role of clients": lambda store, _: RoleAdd(CLIENTS),
        "let clients only write": lambda store, _: RoleGrantPermission(
            CLIENTS, Permission("write", *prefixed(""))
        ),
        "let clients read from a up to b": lambda store, _: RoleGrantPermission(
            CLIENTS, Permission("read", "a", "b")
        ),
    },
    "corruption": {
        "raise CORRUPT for {}": lambda store, member: Alarm("activate", CORRUPT, member),
        "end CORRUPT for {}": lambda store, member: Alarm("deactivate", CORRUPT, member),
    },
}
"""Request builders by subject and task name. ``{}`` in a name stands for a member."""

_DESCRIPTIONS = {
    "raise NOSPACE for {}": "activate the NOSPACE alarm for {}",
    "end NOSPACE for {}": "deactivate the NOSPACE alarm for {}",
    "raise CORRUPT for {}": "activate the CORRUPT alarm for {}",
    "end CORRUPT for {}": "deactivate the CORRUPT alarm for {}",
    "take all rights from clients": "revoke the permission of role clients on all keys",
    "let clients only read": "grant role clients read permission on all keys",
    "let clients only write": "grant role clients write permission on all keys",
    "let clients read and write a": "grant role clients readwrite permission on key a",
    "let clients read from a up to b": "grant role clients read permission on keys [a, b)",
    "give {} another address": "change the peer URL of {}",
    "let {} lead": "transfer leadership to {}",
    "tell its status": "get its status",
    "take the role from client 1": "revoke role clients from user client 1",
    "give the role to client 1": "grant role clients to user client 1",
    "make client 1 root": "grant role root to user client 1",
    "give client 1 a token": "authenticate as user client 1",
    "delete client 1": "delete user client 1",
    "add client 1": "add user client 1",
    "delete the role of clients": "delete role clients",
    "add the role of clients": "add role clients",
}
"""How counterexample steps describe a task, where that differs from its name."""


@frozen
class Operate(Action):
    """An operator sends the request for ``task`` to ``server``.

    ``target``: the member that the task concerns, or ``server`` itself if it concerns none.
    """

    server: MemberId
    task: str
    target: MemberId

    def sentence(self) -> str:
        task = _DESCRIPTIONS.get(self.task, self.task).replace("{}", f"member {self.target}")
        return f"an operator sends server {self.server} a request to {task}"


def tasks_of(world: EtcdWorld) -> Mapping[str, _Task]:
    """Return the operator tasks enabled in this configuration, by name."""
    subjects = world.config.operator.subjects
    return {name: task for subject in subjects for name, task in _TASKS[subject].items()}


def _cannot_operate(world: EtcdWorld, action: Operate) -> str | None:
    limit, node = world.config.operator.requests, world.group.node(action.server)
    if world.group.used.get(OPERATOR, 0) >= limit:
        return f"the run has reached its limit (operator.requests={limit})"
    if node is None or not node.leader:
        return f"server {action.server} is down or has no leader"
    if action.task not in tasks_of(world):
        return "the task is unknown or not enabled in this configuration"
    voters = newest_configuration(world.group).voters
    if action.task == "remove {}" and action.target in voters and len(voters) == 2:
        return (
            "removing one of two voters can leave the other without a leader permanently "
            "(anomaly W3)"
        )
    is_about = "{}" in action.task or action.target == action.server
    return None if is_about else "the task does not take a target member"


def _operate(world: EtcdWorld, action: Operate) -> Transition[EtcdWorld]:
    server = world.server(action.server)
    assert server is not None
    request = tasks_of(world)[action.task](server.store, action.target)
    group = world.group.use(OPERATOR)
    call = Call(f"o{group.used[OPERATOR]}", OPERATOR, request, user=ROOT)
    moved = send(evolve(world, group=group), call, action.server)
    clients = moved.world.clients
    left = (GaveUp(call),) if clients[OPERATOR].calls else ()
    after = evolve(moved.world, clients=clients.discard(OPERATOR), asked=world.asked)
    return Transition(after, (*moved.observed, *left))


OPERATE: Rule[EtcdWorld] = Rule(
    Operate,
    _operate,
    lambda world: (world.group.ids, tuple(tasks_of(world)), world.group.ids),
    _cannot_operate,
    weight=12,
    allowed=lambda world: bool(world.config.operator.subjects),
)
"""The operator's rule, enabled only if the configuration has an operator."""
