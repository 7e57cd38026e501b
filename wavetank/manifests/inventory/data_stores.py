"""Recognises containers that keep data of their own: databases, brokers, queues and caches.

A second replica of one would have other data, so no remedy adds it. A mistake in the other
direction only withholds a remedy, so any one sign is enough.
"""

from __future__ import annotations

import re
from typing import Any

from wavetank.manifests import Manifests
from wavetank.manifests.inventory.container_settings import command_line_of, image_name_of
from wavetank.manifests.inventory.workloads import Workload
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Container

_PRODUCTS = re.compile(
    r"db|database|redis|valkey|keydb|dragonfly(db)?|memcached?|hazelcast|infinispan"
    r"|postgres(ql)?\d*|pgvector|postgis|spilo|timescaledb|cockroach(db)?|yugabyte|mysql\d*"
    r"|mariadb|percona|mssql|sqlserver|mongo(db)?|couch(db|base)|cassandra|scylla(db)?|neo4j"
    r"|(arango|rethink|surreal|quest|dynamo|ferret)db|clickhouse|influxdb\d?|etcd|zookeeper"
    r"|consul|vault|openldap|kafka|redpanda|pulsar|rabbitmq|activemq|artemis|rocketmq|nats|nsqd"
    r"|mosquitto|emqx|beanstalkd|elasticsearch|opensearch|solr|meilisearch|typesense|qdrant"
    r"|milvus|weaviate|chroma(db)?|minio|seaweedfs|prometheus|alertmanager|pushgateway|loki"
    r"|tempo|victoriametrics|grafana|jaeger|zipkin"
)

_COMPANIONS = re.compile(
    r"exporter|operator|controller|manager|webhook|adapter|reloader|injector|agent|proxy"
    r"|haproxy|pgbouncer|pgpool|proxysql|envoy|gateway|rest|api|ui|admin|console|dashboard|express"
    r"|commander|insight|client|cli|consumer|producer|worker|connect|connector|bridge|backup"
    r"|migrate|migrations?|query|collector"
)
"""A word that names a stateless companion of a store, as in ``kafka-ui`` or ``db-proxy``."""

_SERVER_PORTS = {
    *(1433, 1521, 3306, 5432, 26257),  # SQL Server, Oracle, MySQL, PostgreSQL, CockroachDB
    *(5984, 7687, 9042, 9300, 27017),  # CouchDB, Neo4j, Cassandra, Elasticsearch, MongoDB
    *(2181, 2379, 6379, 11211),  # ZooKeeper, etcd, Redis, memcached
    *(4222, 5672, 6650, 9092, 61616),  # NATS, AMQP, Pulsar, Kafka, ActiveMQ
}

_SERVER_VARIABLES = re.compile(
    r"(MONGO|POSTGRES)_INITDB_.*|PGDATA|(MYSQL|MARIADB)_(ALLOW_EMPTY|RANDOM_ROOT|ROOT)_PASSWORD"
    r"|MSSQL_PID|KAFKA_(CFG_)?(ADVERTISED_LISTENERS|BROKER_ID|NODE_ID|PROCESS_ROLES)|ZOO_MY_ID"
    r"|RABBITMQ_(ERLANG_COOKIE|NODENAME)|ETCD_(DATA_DIR|INITIAL_CLUSTER)|discovery\.type"
    r"|DOCKER_INFLUXDB_INIT_.*|CASSANDRA_SEEDS|REDIS_REPLICATION_MODE"
)
"""Variables that only a server reads. Its clients have ``POSTGRES_PASSWORD`` too."""

_SERVER_COMMAND = re.compile(
    r"(^|[\s/])((redis|valkey|rabbitmq|nats)-server|mongod|mysqld|kafka-server-start(\.sh)?)(\s|$)"
    r"|--storage\.tsdb\.path"
)

_DATA_FOLDER = re.compile(rf"/data/db|/prometheus|/(var/lib|bitnami)/({_PRODUCTS.pattern})(/.*)?")

_SYSTEM_FOLDER = re.compile(
    r"/|/(dev|etc|lib|proc|run|sys|tmp|usr|var/(log|run|lib/(containerd|docker|kubelet)))(/.*)?"
)


def may_be_data_store(container: Container) -> bool:
    """Return whether a container's image, name, ports, env, command or mounts suggest a store."""
    image = _words(image_name_of(container))
    tag = _words(container.image.partition("@")[0].rpartition("/")[2].partition(":")[2])
    if _names_store(image):
        return not _names_companion(image)
    names = (image, tag, _words(container.name))
    fields = container.rest
    ports = (each.container_port for each in container.ports if "metrics" not in each.name)
    return bool(
        any(_names_store(each) and not _names_companion(each) for each in names)
        or (not any(map(_names_companion, names)) and not _SERVER_PORTS.isdisjoint(ports))
        or any(_SERVER_VARIABLES.fullmatch(each["name"]) for each in fields.get("env") or ())
        or _SERVER_COMMAND.search(command_line_of(container))
        or any(_DATA_FOLDER.fullmatch(e["mountPath"]) for e in fields.get("volumeMounts") or ())
    )


def writes_to_own_volume(manifests: Manifests, workload: Workload) -> bool:
    """Return whether a workload may write to a node's folder, or a claim of unknown access mode."""
    claims = {key_of(each) for each in manifests.of_kind("PersistentVolumeClaim")}
    for volume in written_volumes(workload):
        if host_data_path(volume) and workload.kind != "DaemonSet":
            return True
        claim = volume.get("persistentVolumeClaim") or {}
        if claim and f"{workload.namespace}/{claim.get('claimName')}" not in claims:
            return True
    return False


def written_volumes(workload: Workload) -> list[Any]:
    """Return the volumes that a container mounts for writing."""
    mounts = (m for each in workload.spec.containers for m in each.rest.get("volumeMounts") or ())
    written = {each["name"] for each in mounts if not each.get("readOnly")}
    return [each for each in workload.spec.rest.get("volumes") or () if each["name"] in written]


def host_data_path(volume: Any) -> str:
    """Return a volume's ``hostPath``, or "" if it has none or that belongs to the node's system."""
    path = (volume.get("hostPath") or {}).get("path") or ""
    return "" if _SYSTEM_FOLDER.fullmatch(path) else path


def _words(name: str) -> list[str]:
    return re.split(r"[-_.]", name.lower())


def _names_store(words: list[str]) -> bool:
    return any(map(_PRODUCTS.fullmatch, words))


def _names_companion(words: list[str]) -> bool:
    return any(map(_COMPANIONS.fullmatch, words))
