"""Expected effects of requests on etcd's users and roles.

The auth state is represented as a set of facts, which each request adds to or removes from. Source:
etcd documentation, "Role-based access control".
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.etcd import auth_requests as asked
from wavetank.model.etcd.auth import Auth
from wavetank.model.etcd.requests import Request

AuthFact = tuple[str, ...]


def _auth_facts(auth: Auth) -> set[AuthFact]:
    facts: set[AuthFact] = {("enabled",)} if auth.enabled else set()
    facts |= {("user", user, "has a token") for user in auth.sessions}
    facts |= {("user", user, "has the password", word) for user, word in auth.passwords.items()}
    for user, roles in auth.users.items():
        facts |= {("user", user), *(("user", user, "has the role", role) for role in roles)}
    for role, held in auth.roles.items():
        facts |= {("role", role), *(("role", role, p.key, p.range_end, p.kind) for p in held)}
    return facts


def _removed_fact_prefixes(auth: Auth, request: Request | None) -> list[AuthFact]:
    """Return the prefixes of the facts that the request removes."""
    match request:
        case asked.AuthDisable():
            return [("enabled",), *(("user", user, "has a token") for user in auth.users)]
        case asked.UserDelete(user):
            return [("user", user)]
        case asked.UserChangePassword(user):
            return [("user", user, "has a token"), ("user", user, "has the password")]
        case asked.UserRevokeRole(user, role):
            return [("user", user, "has the role", role)]
        case asked.RoleDelete(role):
            return [("role", role), *(("user", user, "has the role", role) for user in auth.users)]
        case asked.RoleRevokePermission(role, key, end) | asked.RoleGrantPermission(
            role, asked.Permission(_, key, end)
        ):
            return [("role", role, key, end)]
    return []


def _added_facts(request: Request | None) -> set[AuthFact]:
    match request:
        case asked.AuthEnable():
            return {("enabled",)}
        case asked.Authenticate(user):
            return {("user", user, "has a token")}
        case asked.UserAdd(user, word) | asked.UserChangePassword(user, word):
            return {("user", user), ("user", user, "has the password", word)}
        case asked.UserGrantRole(user, role):
            return {("user", user, "has the role", role)}
        case asked.RoleAdd(role):
            return {("role", role)}
        case asked.RoleGrantPermission(role, asked.Permission(kind, key, end)):
            return {("role", role, key, end, kind)}
    return set()


def find_auth_mismatches(old: Auth, done: Request | None, new: Auth) -> Iterator[str]:
    """Yield each difference between the new auth state and the expected one.

    ``done`` is the applied request, or None if it was rejected. If a role has several permissions
    that start at the same key, a grant need not replace any of them.
    """
    old_facts, now, removed = _auth_facts(old), _auth_facts(new), _removed_fact_prefixes(old, done)
    expected = {
        fact for fact in old_facts if all(fact[: len(e)] != e for e in removed)
    } | _added_facts(done)
    if isinstance(done, asked.RoleGrantPermission):
        keys = [each.key for each in old.roles.get(done.name, ())]
        expected |= old_facts & now if keys.count(done.permission.key) > 1 else set()
    for fact in sorted(now ^ expected):
        yield f"{' '.join(fact)!r} is {'so' if fact in now else 'not so'}, against what was asked"
