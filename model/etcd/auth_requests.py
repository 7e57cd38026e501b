"""What etcd is asked about users and roles, and what it answers (``api/etcdserverpb/rpc.proto``).

Rules of this file: a token is the name of its user; passwords are kept as they are given.
"""

from __future__ import annotations

from attrs import frozen

from wavetank.model.sorts import Revision


@frozen
class Permission:
    """What a role may do with the keys from ``key`` up to ``range_end``, as in a range.

    ``kind``: ``read``, ``write`` or ``readwrite``.
    """

    kind: str
    key: str
    range_end: str = ""


@frozen(cache_hash=True)
class OfUser:
    """A request about the user ``name``."""

    name: str

    def sentence(self) -> str:
        """``UserAdd alice``."""
        return f"{type(self).__name__} {self.name}"


@frozen(cache_hash=True)
class WithPassword(OfUser):
    """A request about a user that brings a ``password``."""

    password: str = "secret"

    def sentence(self) -> str:
        """``UserAdd alice 'secret'``."""
        return f"{type(self).__name__} {self.name} {self.password!r}"


class UserAdd(WithPassword):
    """Add a user, who has no role."""


class UserChangePassword(WithPassword):
    """Give a user another password; his token no longer counts."""


class Authenticate(WithPassword):
    """Get a token: from now on calls can be made as this user."""


class UserDelete(OfUser):
    """Delete a user."""


class UserGet(OfUser):
    """Which roles a user has."""


@frozen(cache_hash=True)
class OfRole:
    """A request about the role ``name``."""

    name: str

    def sentence(self) -> str:
        """``RoleAdd reader``."""
        return f"{type(self).__name__} {self.name}"


class RoleAdd(OfRole):
    """Add a role, which may do nothing."""


class RoleDelete(OfRole):
    """Delete a role, and take it from all users."""


class RoleGet(OfRole):
    """What a role may do."""


@frozen(cache_hash=True)
class OfUserAndRole:
    """A request about the ``role`` of the user ``name``."""

    name: str
    role: str

    def sentence(self) -> str:
        """``UserGrantRole alice reader``."""
        return f"{type(self).__name__} {self.name} {self.role}"


class UserGrantRole(OfUserAndRole):
    """Give a user a role."""


class UserRevokeRole(OfUserAndRole):
    """Take a role from a user."""


@frozen(cache_hash=True)
class RoleGrantPermission:
    """The role ``name`` may do what ``permission`` says, also where it could do less."""

    name: str
    permission: Permission

    def sentence(self) -> str:
        """``let reader read a``."""
        return f"let {self.name} {self.permission.kind} {self.permission.key}"


@frozen(cache_hash=True)
class RoleRevokePermission:
    """The role ``name`` may no longer do anything with the range ``key``, ``range_end``."""

    name: str
    key: str
    range_end: str = ""

    def sentence(self) -> str:
        """``keep reader from a``."""
        return f"keep {self.name} from {self.key}"


@frozen(cache_hash=True)
class UserList:
    """Which users there are."""

    def sentence(self) -> str:
        """``list the users``."""
        return "list the users"


@frozen(cache_hash=True)
class RoleList:
    """Which roles there are."""

    def sentence(self) -> str:
        """``list the roles``."""
        return "list the roles"


@frozen(cache_hash=True)
class OfAuth:
    """A request about authentication as a whole."""

    def sentence(self) -> str:
        """``AuthEnable``."""
        return type(self).__name__


class AuthEnable(OfAuth):
    """From now on it matters who asks. There must be a user root with the role root."""


class AuthDisable(OfAuth):
    """From now on everybody may do everything, and no token counts."""


class AuthStatus(OfAuth):
    """Whether authentication is enabled."""


AuthRequest = (
    OfAuth
    | OfUser
    | OfRole
    | OfUserAndRole
    | RoleGrantPermission
    | RoleRevokePermission
    | UserList
    | RoleList
)
"""Everything that a client can ask about users and roles."""


@frozen
class AuthReply:
    """It is done, or this is how it stands.

    ``revision``: the store's. ``names``: of users or roles, ascending. ``permissions``: of a role,
    ascending by key. ``enabled``, ``auth_revision``: what :class:`AuthStatus` tells.
    """

    revision: Revision
    names: tuple[str, ...] = ()
    permissions: tuple[Permission, ...] = ()
    enabled: bool = False
    auth_revision: int = 0
