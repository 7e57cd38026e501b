"""Privilege escalation prevention: a user can grant only the permissions that they hold.

Models the ``policybased`` storage of ``pkg/registry/rbac``. The verbs ``escalate`` on a role and
``bind`` on the role of a binding lift the restriction.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import product

from wavetank.model.api.json_mapping import Rest
from wavetank.model.api.json_text import json_text
from wavetank.model.api.rbac import GROUP, ClusterRole, Role, User
from wavetank.model.api.untyped_fields import items_of
from wavetank.model.apiserver.admission.attributes import About
from wavetank.model.apiserver.effects import Part
from wavetank.model.apiserver.rbac import Access, Policy, allows, cached_policy, role_ref
from wavetank.model.apiserver.requests import Told

_EVERYTHING = (Access("*", "*", "*"), Access("*", path="*"))


def escalation_refused(about: About, user: User) -> Part:
    """Return the rejection of a role or binding that grants more than the user holds, or None."""
    obj, policy = about.obj, (yield from cached_policy())
    namespace, is_role = obj.metadata.namespace, isinstance(obj, Role | ClusterRole)
    if about.old is not None and _is_garbage_collection(about):
        return None
    kind, name = (obj.kind, obj.metadata.name if about.old else "") if is_role else role_ref(obj)
    waiver = Access("escalate" if is_role else "bind", GROUP, f"{kind.lower()}s", namespace, name)
    if policy.authorize(user, waiver).allowed:
        return None
    if is_role:
        aggregates = any(each and "aggregationRule" in each.rest for each in (obj, about.old))
        if aggregates and _missing(policy, user, namespace, _EVERYTHING):
            return about.refused("must have cluster-admin privileges to use the aggregationRule")
        rules: Iterable[Rest] = (rule for _, rule in items_of(obj.rest, "rules"))
    elif (role := policy.role_of(obj)) is None:
        return Told(404, "NotFound", f'{about.row.plural}.{GROUP} "{name}" not found')
    else:
        rules = policy.rules_of(role)
    missing = _missing(policy, user, namespace, (a for rule in rules for a in _accesses(rule)))
    if not missing:
        return None
    who = f'user "{user.name}" (groups={_listed(user.groups)})'
    lines = "\n".join(_describe(missing))
    return about.refused(
        f"{who} is attempting to grant RBAC permissions not currently held:\n{lines}"
    )


def _is_garbage_collection(about: About) -> bool:
    """Return whether an update changes nothing but finalizers and owner references."""
    old, new = about.old.metadata, about.obj.metadata
    is_same = (old.labels, old.annotations) == (new.labels, new.annotations)
    return is_same and about.old.rest == about.obj.rest


def _missing(policy: Policy, user: User, namespace: str, wanted: Iterable[Access]) -> list[Access]:
    held = policy.rules_for(user, namespace)
    return [each for each in dict.fromkeys(wanted) if not any(allows(r, each) for r in held)]


def _accesses(rule: Rest) -> Iterator[Access]:
    """Yield the single accesses of a rule. A wildcard stays one, so only a wildcard covers it."""
    verbs, groups, resources, names, urls = (
        rule.get(key) or ()
        for key in ("verbs", "apiGroups", "resources", "resourceNames", "nonResourceURLs")
    )
    for verb, group, resource, name in product(verbs, groups, resources, names or ("",)):
        yield Access(verb, group, resource, name=name)
    yield from (Access(verb, path=url) for verb, url in product(verbs, urls))


def _listed(words: Iterable[str]) -> str:
    return f"[{' '.join(map(json_text, words))}]"


def _describe(accesses: Iterable[Access]) -> list[str]:
    """Return the accesses as PolicyRules in Go's notation, one for each resource."""
    verbs = defaultdict(list)
    for each in accesses:
        target = f"APIGroups:{_listed([each.group])}, Resources:{_listed([each.resource])}"
        target += f", ResourceNames:{_listed([each.name])}" if each.name else ""
        if each.path:
            verbs[f"NonResourceURLs:{_listed([each.path])}", each.verb].append(each.verb)
        else:
            verbs[target, ""].append(each.verb)
    return sorted(f"{{{target}, Verbs:{_listed(found)}}}" for (target, _), found in verbs.items())
