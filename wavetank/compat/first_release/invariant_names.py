"""Invariants of release 07ac9cd9 that have another name now."""

from wavetank.invariants.renamed import FIRST_RELEASE, load_rename_table, present_name

RENAMED_INVARIANTS = {old: present_name(old) for old in load_rename_table()[FIRST_RELEASE]}
