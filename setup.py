"""Package list for the build: maps the top-level folders to subpackages of ``wavetank``.

pyproject.toml cannot express this without listing every folder.
"""

from setuptools import find_packages, setup

LINKS = ["wavetank.model*", "wavetank.invariants*"]
"""The symbolic links of a clone. An sdist has only the folders that they point to."""

setup(
    packages=[
        *find_packages(include=["wavetank", "wavetank.*"], exclude=LINKS),
        *(f"wavetank.{name}" for name in find_packages(include=["model*", "invariants*"])),
        "wavetank.examples",
        "wavetank.saved",
    ],
    package_data={
        "": ["py.typed", "*.html", "*.css", "*.js", "*.yaml"],
        "wavetank.compat": ["aliases.txt", "members.txt"],
        "wavetank.core.defects": ["confirmations.csv"],
        "wavetank.examples": ["**/*.py", "**/*.yaml", "**/*.yml", "**/*.txt", "**/*.diff"],
        "wavetank.invariants": ["built_in.txt", "renamed.txt"],
        "wavetank.search.scenarios": ["seeds/**/*.jsonl", "seeds/**/*.yaml"],
        "wavetank.saved": ["*.json"],
    },
)
