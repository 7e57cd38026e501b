"""Requests and responses of etcd's Auth API (``api/etcdserverpb/rpc.proto``).

Simplifications: a token is its user's name, and passwords are stored in plain text.
"""

from __future__ import annotations

from attrs import astuple

from wavetank.model.etcd.replies import ReplyHeader
from wavetank.model.stored_names import stored_name
from wavetank.model.values import frozen


@frozen
class Permission:
    """A role's access to the key range from ``key`` to ``range_end``, as in a range request.

    ``kind``: ``read``, ``write`` or ``readwrite``.
    """

    kind: str
    key: str
    range_end: str = ""


@frozen
class _DescribedByFields:
    """A request that its type and the values of its fields describe."""

    def sentence(self) -> str:
        """Describe the request, for example ``UserGrantRole alice reader``."""
        return " ".join((stored_name(type(self)), *astuple(self)))


@frozen(cache_hash=True)
class AuthUserRequest(_DescribedByFields):
    """A request about the user ``name``."""

    name: str


@frozen(cache_hash=True)
class AuthPasswordRequest(AuthUserRequest):
    """A request about a user that includes a ``password``."""

    password: str = "secret"

    def sentence(self) -> str:
        """Describe the request, for example ``UserAdd alice 'secret'``."""
        return f"{stored_name(type(self))} {self.name} {self.password!r}"


class UserAdd(AuthPasswordRequest):
    """Request to add a user with no roles."""


class UserChangePassword(AuthPasswordRequest):
    """Request to change a user's password, which invalidates the user's token."""


class Authenticate(AuthPasswordRequest):
    """Request for a token, which allows calls as this user."""


class UserDelete(AuthUserRequest):
    """Request to delete a user."""


class UserGet(AuthUserRequest):
    """Request for a user's roles."""


@frozen(cache_hash=True)
class AuthRoleRequest(_DescribedByFields):
    """A request about the role ``name``."""

    name: str


class RoleAdd(AuthRoleRequest):
    """Request to add a role with no permissions."""


class RoleDelete(AuthRoleRequest):
    """Request to delete a role and revoke it from all users."""


class RoleGet(AuthRoleRequest):
    """Request for a role's permissions."""


@frozen(cache_hash=True)
class AuthUserRoleRequest(_DescribedByFields):
    """A request about the ``role`` of the user ``name``."""

    name: str
    role: str


class UserGrantRole(AuthUserRoleRequest):
    """Request to grant a role to a user."""


class UserRevokeRole(AuthUserRoleRequest):
    """Request to revoke a role from a user."""


def _describe_key_range(key: str, range_end: str) -> str:
    """Describe a permission's key range. As in etcd, a NUL byte stands for an open end."""
    if range_end == "\0":
        return "all keys" if key == "\0" else f"keys from {key}"
    return f"keys [{key}, {range_end})" if range_end else key


@frozen(cache_hash=True)
class RoleGrantPermission:
    """Request to grant ``permission`` to the role ``name``, replacing one on the same range."""

    name: str
    permission: Permission

    def sentence(self) -> str:
        """Describe the request, for example ``grant role reader read permission on a``."""
        keys = _describe_key_range(self.permission.key, self.permission.range_end)
        return f"grant role {self.name} {self.permission.kind} permission on {keys}"


@frozen(cache_hash=True)
class RoleRevokePermission:
    """Request to revoke the permission of the role ``name`` on ``key`` to ``range_end``."""

    name: str
    key: str
    range_end: str = ""

    def sentence(self) -> str:
        """Describe the request, for example ``revoke the permission of role reader on a``."""
        return (
            f"revoke the permission of role {self.name} on "
            f"{_describe_key_range(self.key, self.range_end)}"
        )


@frozen(cache_hash=True)
class UserList:
    """Request to list all users."""

    def sentence(self) -> str:
        """Describe the request: ``list the users``."""
        return "list the users"


@frozen(cache_hash=True)
class RoleList:
    """Request to list all roles."""

    def sentence(self) -> str:
        """Describe the request: ``list the roles``."""
        return "list the roles"


@frozen(cache_hash=True)
class AuthGlobalRequest(_DescribedByFields):
    """A request about authentication as a whole."""


class AuthEnable(AuthGlobalRequest):
    """Request to enable authentication. The user root must exist and have the role root."""


class AuthDisable(AuthGlobalRequest):
    """Request to disable authentication, which allows all requests and invalidates all tokens."""


class AuthStatus(AuthGlobalRequest):
    """Request for whether authentication is enabled."""


AuthRequest = (
    AuthGlobalRequest
    | AuthUserRequest
    | AuthRoleRequest
    | AuthUserRoleRequest
    | RoleGrantPermission
    | RoleRevokePermission
    | UserList
    | RoleList
)
"""Any request of the Auth API."""


@frozen
class AuthReply(ReplyHeader):
    """The response to a successful Auth API request.

    - ``revision``: the store's revision.
    - ``names``: user or role names, sorted.
    - ``permissions``: a role's permissions, sorted by key.
    - ``enabled``, ``auth_revision``: the result of :class:`AuthStatus`.
    """

    names: tuple[str, ...] = ()
    permissions: tuple[Permission, ...] = ()
    enabled: bool = False
    auth_revision: int = 0
