"""A controller without Owns(). It is otherwise correct."""

from tiny import ensure, run

run(lambda site: ensure(site, "/api/v1", "configmaps", data={"size": str(site["spec"]["size"])}))
