"""Writes and commits files in the working directory."""

import subprocess
from pathlib import Path

import yaml


def git(*arguments):
    who = ("-c", "user.name=t", "-c", "user.email=t@example.com", "-c", "commit.gpgsign=false")
    subprocess.run(("git", *who, *arguments), check=True, capture_output=True)


def write_files(files):
    for name, content in (files if isinstance(files, dict) else {"k8s/all.yaml": files}).items():
        path = Path(name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.unlink(missing_ok=True)
        if content is not None:
            path.write_text(content if isinstance(content, str) else yaml.safe_dump_all(content))


def commit(files):
    write_files(files)
    git("add", "-A")
    git("commit", "--allow-empty", "-m", "change")
