"""``check --base`` fails on what a change introduces, and on nothing else."""

import json
import shutil
from pathlib import Path

import pytest
from markdown_it import MarkdownIt

from tests.checks.git_inputs import commit, git, write_files
from tests.checks.shared_simulations import shared_simulations as shared_simulations
from tests.checks.small_inputs import budget
from tests.checks.test_upgrades import READS, TIERED, TWO_LABELS, settings
from tests.checks.upgrade_inputs import claim, obj, service, template, workload
from wavetank.cli import main

pytestmark = pytest.mark.skipif(not shutil.which("git"), reason="needs git")
needs_helm = pytest.mark.usefixtures("helm")

INVALID = service("broken", ports=[{"port": 0}])
LEFTOVER = service("leftover", selector={"app": "gone"}, type="NodePort")
OTHER = workload("other", pods=template({"app": "b"}), selector={"matchLabels": {"app": "b"}})


def zero_replica_workload(name="web", **container):
    return workload(name, replicas=0, pods=template(**container))


def remote_helm_release(version):
    chart = {
        "chart": "db",
        "version": version,
        "sourceRef": {"kind": "HelmRepository", "name": "r"},
    }
    return obj("HelmRelease", "db", "helm.toolkit.fluxcd.io/v2", spec={"chart": {"spec": chart}})


def application(name, namespace="default"):
    source = {"repoURL": "https://example.com/own.git", "path": f"k8s/{name}"}
    spec = {"source": source, "destination": {"namespace": namespace}}
    spec["syncPolicy"] = {"automated": {"prune": True}}
    return obj("Application", name, "argoproj.io/v1alpha1", spec=spec)


@pytest.fixture
def run(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    git("init", "-b", "main")

    def run(*flags, base="main"):
        quick = ("--steps=1", "--no-save", "--jobs=1", "--no-patch")
        code = main(["check", "k8s", f"--base={base}", *quick, *flags])
        printed = capsys.readouterr()
        return code, printed.out or printed.err

    return run


@pytest.fixture
def judge(run):
    def judge(old, new, *flags):
        commit(old)
        write_files(new)
        code, text = run("--format=json", *flags)
        data = json.loads(text)
        found = {e["id"]: e["severity"] for e in data["causes"] if e["severity"] != "note"}
        return code, found, data["change"]

    return judge


def env_from_config_map(name):
    return {"envFrom": [{"configMapRef": {"name": name}}]}


TWICE = {"env": [{"name": "A", "value": "1"}] * 2}

FAULTS = {
    "missing-dependency": ([zero_replica_workload()], [zero_replica_workload(**READS)]),
    "upgrade-rejected": (
        [zero_replica_workload()],
        [workload(replicas=0, pods=TIERED, selector=TWO_LABELS)],
    ),
    "upgrade-removes-used-object": (
        {"k8s/a/web.yaml": [zero_replica_workload(**READS)], "k8s/b/settings.yaml": [settings()]},
        {"k8s/b/settings.yaml": None},
    ),
    "service-selects-no-pods": ([zero_replica_workload()], {"k8s/untracked.yaml": [LEFTOVER]}),
}

HARMLESS = {
    "renamed file": (
        [LEFTOVER, zero_replica_workload()],
        {"k8s/all.yaml": None, "k8s/new/b.yaml": [zero_replica_workload(image="b:2"), LEFTOVER]},
    ),
    "renamed object": ([zero_replica_workload(**READS)], [zero_replica_workload("shop", **READS)]),
    "hash suffix": (
        [zero_replica_workload(**env_from_config_map("a-7b9cd2fgh4"))],
        [zero_replica_workload(**env_from_config_map("a-kmt5689bcd"))],
    ),
    "old duplicate": (
        [zero_replica_workload(**TWICE)],
        [zero_replica_workload(image="b:2", **TWICE)],
    ),
    "removed together": ([settings(), zero_replica_workload(**READS), LEFTOVER], [LEFTOVER]),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", FAULTS)
def test_a_new_finding_that_stops_pods_or_traffic_is_an_error(name, judge):
    assert judge(*FAULTS[name])[:2] == (1, {name: "error"})


@pytest.mark.slow
@pytest.mark.parametrize("name", HARMLESS)
def test_a_finding_of_the_base_does_not_fail(name, judge):
    code, found, change = judge(*HARMLESS[name], "--strict", "--apply-with=server-side")
    assert (code, found) == (0, {})
    assert change["existing"]


@pytest.mark.costly
def test_only_workloads_affected_by_the_change_are_simulated(judge):
    old, new = ([workload(), OTHER, budget(minAvailable=number)] for number in (1, 2))
    code, found, change = judge(old, new)
    assert (code, found) == (1, {"pdb-blocks-drain": "error"})
    assert change["simulated"] == ["Deployment default/web"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new", "code", "part"),
    [
        ([INVALID, settings()], [INVALID, settings("2")], 0, "untouched"),
        (
            [remote_helm_release("1"), settings()],
            [remote_helm_release("1"), settings("2")],
            0,
            "untouched",
        ),
        (
            [remote_helm_release("1"), settings()],
            [remote_helm_release("2"), settings()],
            3,
            "unread",
        ),
        ([remote_helm_release("1"), settings()], [settings()], 3, "unread"),
        ([INVALID], [service("broken", ports=[{"port": 0}], type="NodePort")], 3, "unread"),
        (
            [settings(), zero_replica_workload(**READS)],
            [settings(1), zero_replica_workload(**READS)],
            2,
            "unread",
        ),
        ([settings()], [settings(), settings("2")], 2, "unread"),
        ({".gitignore": "k8s"}, [settings()], 3, "unread"),
    ],
)
def test_unread_input_is_stated_and_a_change_to_it_never_passes(old, new, code, part, judge):
    result, found, change = judge(old, new)
    assert (result, found, len(change[part])) == (code, {}, 1)


@pytest.mark.slow
def test_the_merge_base_is_used_and_git_is_left_alone(run):
    commit([LEFTOVER])
    commit([settings()])
    git("checkout", "-b", "topic", "HEAD^")
    commit({"README.md": "text"})
    write_files([LEFTOVER])  # a new timestamp, for which git diff would rewrite the index
    before = {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()}
    code, text = run()
    assert code == 0
    assert "the merge base with main" in text
    assert "the change touches no manifest" in text
    assert before == {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()}


@pytest.mark.slow
def test_a_base_that_cannot_be_found_is_bad_input(run, tmp_path, monkeypatch):
    commit([settings()])
    commit([settings("2")])
    assert "did you mean 'main'" in run(base="mian")[1]
    assert run(base="")[0] == 2
    git("clone", "--depth=1", tmp_path.as_uri(), "shallow")
    monkeypatch.chdir("shallow")
    code, text = run(base="HEAD^")
    assert code == 2
    assert "fetch-depth: 0" in text


@pytest.mark.slow
def test_the_summary_keeps_names_as_text(run):
    name = "x\n# a `b`` <img> [c](d) *e* @someone #1 www.example.com :smile:"
    fields = {
        "roleRef": {"kind": "Role", "name": name},
        "subjects": [{"kind": "User", "name": "u"}],
    }
    commit([zero_replica_workload()])
    write_files(
        [zero_replica_workload(), obj("RoleBinding", "b", "rbac.authorization.k8s.io/v1", **fields)]
    )
    assert run("--summary=summary.md", "--fail-on=note")[0] == 1
    text = Path("summary.md").read_text()
    assert text.startswith("### wavetank: failed, 1 new ")
    (line,) = [each for each in MarkdownIt().parse(text) if "all.yaml" in each.content]
    assert "@someone" in line.content
    assert {each.type for each in line.children} == {"text", "code_inline"}
    plain = "".join(each.content for each in line.children if each.type == "text")
    assert not any(each in plain for each in ("@", "#", "www.", ":smile:"))


def chart(name, *objects):
    return {
        f"k8s/{name}/Chart.yaml": [{"apiVersion": "v2", "name": name, "version": "1.0.0"}],
        f"k8s/{name}/templates/all.yaml": objects,
    }


@needs_helm
@pytest.mark.costly
def test_random_values_are_no_change_and_other_charts_are_not_rendered(judge):
    secret = obj("Secret", "key", immutable=True, stringData={"a": "{{ randAlpha 9 }}"})
    old = chart("a", secret, zero_replica_workload()) | chart(
        "b", settings("{{ fail `rendered` }}")
    )
    code, found, change = judge(old, chart("a", secret, zero_replica_workload(image="web:2")))
    assert (code, found, change["untouched"]) == (0, {}, [])
    assert change["edited"] == ["Deployment default/web"]


@needs_helm
@pytest.mark.slow
def test_a_chart_that_stops_rendering_fails_and_deletes_nothing(judge):
    code, found, change = judge(
        chart("a", zero_replica_workload()),
        chart("a", zero_replica_workload(image="{{ .No.such }}")),
    )
    assert (code, found, change["removed"]) == (2, {}, [])


@needs_helm
@pytest.mark.slow
@pytest.mark.parametrize("image", ["web:1", "{{ include `db.image` . }}"])
def test_only_a_chart_that_was_rendered_renders_as_before(judge, image):
    needs = [{"name": "db", "version": "1.0.0", "repository": "https://example.com"}]
    marker = {"apiVersion": "v2", "name": "a", "version": "1.0.0", "dependencies": needs}
    old = chart("a", zero_replica_workload(image=image)) | {"k8s/a/Chart.yaml": [marker]}
    new = {"k8s/a/templates/pdb.yaml": "{{ if .Values.pdb }}kind: Wrong{{ end }}"}
    change = judge(old, new, "--skip-remote")[2]
    assert change["without_effect"] == ([*new] if image == "web:1" else [])
    assert change["excluded"]


@needs_helm
@pytest.mark.slow
def test_a_template_that_the_values_turn_off_is_named(run):
    commit(chart("a", zero_replica_workload()))
    write_files({"k8s/a/templates/pdb.yaml": "{{ if .Values.pdb }}kind: Wrong{{ end }}"})
    code, text = run()
    assert code == 0
    assert "(with these values): k8s/a/templates/pdb.yaml" in text
    assert "touches no manifest" not in text


@pytest.mark.costly
@pytest.mark.parametrize(("before", "code"), [(0, 1), (1, 0)])
def test_a_counterexample_counts_only_if_the_base_has_none(before, code, run):
    rule = """
from wavetank import always

@always("kube")
def no_pods(plane):
    "There is no pod."
    yield from ("a pod exists" for _ in plane.objects("Pod"))
"""
    commit({"rule.py": rule, "k8s/all.yaml": [workload(replicas=before)]})
    write_files([workload(replicas=1, pods=template(image="web:2"))])
    result, text = run("--with=rule.py", "--user-operations=rollout", "--steps=30")
    assert result == code
    assert ("already in the base: 1 error" in text) == (code == 0)


@pytest.mark.slow
@pytest.mark.parametrize(("options", "code"), [([], 0), (["ServerSideApply=true"], 1)])
def test_application_determines_the_apply_method(options, code, judge):
    url = "https://example.com/shop.git"
    git("remote", "add", "origin", url)
    spec = {"source": {"repoURL": url, "path": "web"}, "syncPolicy": {"syncOptions": options}}
    application = obj("Application", "web", "argoproj.io/v1alpha1", spec=spec)
    old = {"k8s/app.yaml": [application], "web/all.yaml": [zero_replica_workload()]}
    assert judge(old, {"web/all.yaml": [zero_replica_workload(**TWICE)]})[0] == code


@pytest.mark.slow
@pytest.mark.parametrize(("tag", "value"), [("2", "1"), ("1", "2")])
def test_a_change_to_the_source_or_values_of_a_remote_chart_is_undecided(tag, value, judge):
    def version(tag, value):
        source = {"url": "oci://example.com/db", "ref": {"tag": tag}}
        values = {"kind": "ConfigMap", "name": "settings", "valuesKey": "a"}
        spec = {"chartRef": {"kind": "OCIRepository", "name": "db"}, "valuesFrom": [values]}
        repository = obj("OCIRepository", "db", "source.toolkit.fluxcd.io/v1", spec=source)
        return [remote_helm_release("") | {"spec": spec}, repository, settings(f"size: {value}")]

    assert judge(version("1", "1"), version(tag, value))[0] == 3


@pytest.mark.costly
def test_a_new_rollout_in_one_release_replaces_nothing_in_another(judge):
    def of(release):
        return {"annotations": {"meta.helm.sh/release-name": release}}

    rollout = workload(kind="Rollout", meta=of("a"), strategy={"canary": {}})
    new = [settings("2", of("b")), rollout, service(meta=of("a"))]
    assert judge([settings("1", of("b"))], new)[:2] == (0, {})


@pytest.mark.slow
def test_removing_the_supplier_of_a_dependency_is_an_error(judge):
    database = obj("Cluster", "db", "postgresql.cnpg.io/v1", spec={"instances": 2})
    user = zero_replica_workload(envFrom=[{"secretRef": {"name": "db-app"}}])
    assert judge([database, user], [user])[:2] == (1, {"missing-dependency": "error"})


def workload_with_volume(volume, mount, **container):
    mounts = [{"name": "v", "mountPath": "/etc/web", **mount}] if mount is not None else []
    pod = {"volumes": [{"name": "v", **volume}]}
    return workload(replicas=0, pods=template(pod=pod, volumeMounts=mounts, **container))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mount", "argument", "code"),
    [
        ({"subPath": "a"}, "run", 1),
        ({}, "--config=/etc/web/a", 1),
        ({}, "--config=/etc/web/ab", 0),
        ({}, "test -f /etc/web/a", 0),
    ],
)
def test_a_renamed_key_fails_if_its_file_is_still_named(mount, argument, code, judge):
    web = workload_with_volume({"configMap": {"name": "settings"}}, mount, args=[argument])
    result = judge([web, settings()], [web, obj("ConfigMap", "settings", data={"ab": "1"})])
    assert result[:2] == (code, {"upgrade-removes-used-object": "error"} if code else {})


@pytest.mark.slow
def test_a_synced_secret_exists_only_while_its_volume_is_mounted(run):
    spec = {"secretObjects": [{"secretName": "db", "data": [{"key": "a"}]}]}
    source = obj("SecretProviderClass", "vault", "secrets-store.csi.x-k8s.io/v1", spec=spec)
    csi = {
        "driver": "secrets-store.csi.k8s.io",
        "volumeAttributes": {"secretProviderClass": "vault"},
    }
    old, new = (
        workload_with_volume({"csi": csi}, e, envFrom=[{"secretRef": {"name": "db"}}])
        for e in ({}, None)
    )
    commit([source, old])
    write_files([source, new])
    code, text = run("--format=json")
    assert code == 1
    assert "SecretProviderClass default/vault is no longer mounted" in text


@pytest.mark.slow
@pytest.mark.parametrize(("where", "code"), [({}, 1), ({"targetNamespace": "default"}, 0)])
def test_only_nearby_unread_input_excuses_a_redirected_reference(where, code, judge):
    spec = {"sourceRef": {"kind": "OCIRepository", "name": "r"}, **where}
    rest = [
        obj("Kustomization", "private", "kustomize.toolkit.fluxcd.io/v1", spec=spec),
        settings(),
    ]
    result = judge(
        [*rest, zero_replica_workload(**READS)],
        [*rest, zero_replica_workload(**env_from_config_map("options"))],
    )
    assert result[:2] == (code, {"missing-dependency": "error"} if code else {})


@pytest.mark.slow
def test_an_invalid_workload_is_neither_a_user_nor_simulated(judge):
    code, found, change = judge(
        [settings(), zero_replica_workload(**READS)], [zero_replica_workload(unknown=1)]
    )
    assert (code, found, change["simulated"]) == (2, {}, [])


@pytest.mark.slow
@pytest.mark.parametrize(("is_default", "count"), [(False, 1), (True, 2)])
def test_a_class_is_simulated_with_its_users(is_default, count, judge):
    added = obj("PriorityClass", "gold", "scheduling.k8s.io/v1", value=1, globalDefault=is_default)
    old = [
        zero_replica_workload(),
        zero_replica_workload("user", pod={"priorityClassName": "gold"}),
    ]
    assert len(judge(old, [*old, added])[2]["simulated"]) == count


@pytest.mark.slow
def test_the_summary_names_the_changed_objects_and_a_rename(run):
    commit([settings(), zero_replica_workload(**READS)])
    write_files([settings(meta={"name": "options"}), zero_replica_workload(**READS)])
    assert run("--summary=summary.md")[0] == 1
    text = Path("summary.md").read_text()
    assert "seems to rename it to ConfigMap default/options" in text
    assert "- Removed: ConfigMap default/settings\n" in text


@pytest.mark.slow
@needs_helm
def test_repaired_chart_is_reported_without_an_upgrade_check(judge):
    broken = chart("web") | {"k8s/web/templates/all.yaml": "{{ end }}"}
    assert judge(broken, chart("web", zero_replica_workload()))[2]["repaired"] == ["chart k8s/web"]


@pytest.mark.costly
@pytest.mark.parametrize(
    ("old", "severity"), [([settings()], "warning"), ([zero_replica_workload()], "error")]
)
def test_a_volume_that_may_block_a_rollout_does_not_fail_the_first_install(old, severity, judge):
    web = workload_with_volume({"persistentVolumeClaim": {"claimName": "data"}}, {})
    web["spec"]["replicas"] = 1
    found = judge(old, [web, claim(accessModes=["ReadWriteOnce"])])[1]
    assert found == {"rollout-blocked-by-volume": severity}


@pytest.mark.slow
@needs_helm
@pytest.mark.parametrize(("source", "unread"), [({"chart": "db"}, 0), ({"path": "db"}, 1)])
def test_an_unchanged_chart_is_rendered_if_it_may_deploy_local_files(source, unread, judge):
    def web(tag):
        return chart("web", zero_replica_workload(image=f"web:{tag}", args=[f"--release={tag}"]))

    spec = {"source": {**source, "repoURL": "https://example.com/db", "helm": {}}}
    apps = chart("apps", obj("Application", "db", "argoproj.io/v1alpha1", spec=spec))
    code, _, change = judge(apps | web("v1"), web("v2"))
    assert (code, len(change["untouched"])) == (0, unread)


@pytest.mark.slow
@pytest.mark.usefixtures("kustomize")
def test_a_directory_that_is_no_longer_listed_is_pruned(judge):
    url = "https://example.com/shop.git"
    git("remote", "add", "origin", url)
    spec = {"source": {"repoURL": url, "path": "k8s/apps"}}
    old = {
        "k8s/app.yaml": [obj("Application", "shop", "argoproj.io/v1alpha1", spec=spec)],
        "k8s/apps/kustomization.yaml": "resources: [web.yaml, shared]",
        "k8s/apps/web.yaml": [zero_replica_workload(**READS)],
        "k8s/apps/shared/kustomization.yaml": "resources: [settings.yaml]",
        "k8s/apps/shared/settings.yaml": [settings(meta={"namespace": "default"})],
    }
    code, _, change = judge(old, {"k8s/apps/kustomization.yaml": "resources: [web.yaml]"})
    assert (code, change["removed"]) == (1, ["ConfigMap default/settings"])


@pytest.mark.costly
@pytest.mark.parametrize(
    "others", [[zero_replica_workload() | {"metadata": {"name": "a", "namespace": "b"}}], None]
)
def test_deleting_a_whole_application_passes(judge, others):
    user = workload(pods=template(**env_from_config_map("own")))
    application = [user, service(), obj("ConfigMap", "own"), claim(), remote_helm_release("1")]
    code, _, change = judge({"k8s/a.yaml": application, "k8s/b.yaml": others}, {"k8s/a.yaml": None})
    assert code == 0 and "Deployment default/web" in change["removed"]


def test_deleting_an_unread_release_that_is_still_named_is_undecided(judge):
    user = zero_replica_workload(args=["db.default"]) | {
        "metadata": {"name": "a", "namespace": "b"}
    }
    assert judge([user, remote_helm_release("1")], [user])[0] == 3


@pytest.mark.slow
@pytest.mark.parametrize(("name", "code"), [("cephfs", 0), ("archvie", 1)])
def test_a_new_claim_may_name_a_class_of_the_cluster(judge, name, code):
    known = obj("StorageClass", "archive", "storage.k8s.io/v1", provisioner="example.com/disk")
    pods = template(
        pod={"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]},
        volumeMounts=[{"name": "data", "mountPath": "/data"}],
    )
    new = [known, claim(storageClassName=name), workload(replicas=1, pods=pods)]
    assert judge([known], new)[0] == code


@pytest.mark.slow
@pytest.mark.parametrize("value", ["1", "2"])
def test_verdict_reports_a_changed_remote_chart_as_unchecked(run, value):
    commit([remote_helm_release("1"), settings("1")])
    write_files([remote_helm_release("2"), settings(value)])
    code, text = run("--skip-remote", "--summary=summary.md", "--format=junit")
    headline, *rest = Path("summary.md").read_text().splitlines()
    assert code == 0 and "not checked" in headline and "<skipped" in text
    assert any("not checked: HelmRelease default/db" in line for line in rest)
    assert "not checked" in run("--skip-remote")[1].splitlines()[-1]
    (sarif,) = json.loads(run("--skip-remote", "--format=sarif")[1])["runs"]
    assert "default/db was not checked" in str(sarif["invocations"])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("edit", "code"), [({"image": "b:2"}, 0), (READS, 1), ({"comand": ["b"]}, 2)]
)
def test_an_old_unknown_field_does_not_decide_the_verdict(judge, edit, code):
    result, _, change = judge(
        [zero_replica_workload(arg=["a"])], [zero_replica_workload(arg=["a"], **edit)]
    )
    assert result == code and "unknown field" in change["untouched"][0]["reason"]


@pytest.mark.costly
def test_a_service_name_of_a_stateful_set_does_not_excuse_a_new_call(judge):
    def version(host):
        own = {"pods": template({"app": "db"}), "selector": {"matchLabels": {"app": "db"}}}
        return [
            workload("postgres", "StatefulSet", replicas=1, serviceName="shop-postgres", **own),
            service("postgres", selector={"app": "db"}),
            workload(replicas=1, pods=template(env=[{"name": "POSTGRES_HOST", "value": host}])),
        ]

    found = judge(version("postgres"), version("shop-postgres"))[:2]
    assert found == (1, {"called-service-missing": "error"})


@pytest.mark.slow
@pytest.mark.usefixtures("kustomize")
@pytest.mark.parametrize(("deployed", "code"), [("other", 0), ("overlay", 2)])
def test_deleting_a_base_fails_only_for_a_deployed_overlay(run, deployed, code):
    commit(
        {
            "k8s/app.yaml": [application(deployed)],
            "k8s/other/settings.yaml": [settings()],
            "k8s/base/kustomization.yaml": "resources: [web.yaml]",
            "k8s/base/web.yaml": [zero_replica_workload()],
            "k8s/overlay/kustomization.yaml": "resources: [../base]",
        }
    )
    shutil.rmtree("k8s/base")
    result, text = run()
    assert result == code and ("nothing deploys it" in text) == (code == 0)


@pytest.mark.slow
@pytest.mark.parametrize(("container", "code"), [({}, 0), (READS, 1)])
def test_the_files_of_a_retired_application_count_as_removed(judge, container, code):
    web, old = application("web", "shop"), application("old", "shop")
    files = {
        "k8s/web/a.yaml": [zero_replica_workload(**container)],
        "k8s/old/a.yaml": [settings(), LEFTOVER],
    }
    result, _, change = judge({"k8s/apps/a.yaml": [web, old], **files}, {"k8s/apps/a.yaml": [web]})
    assert (result, change["added"]) == (code, [])
    assert "ConfigMap shop/settings" in change["removed"]


@pytest.mark.slow
@pytest.mark.parametrize(("generator", "code"), [("pullRequest", 0), ("pulRequest", 1)])
def test_a_generator_that_needs_the_network_is_remote(judge, generator, code):
    spec = {"generators": [{generator: {}}], "template": {"spec": {"project": "default"}}}
    previews = obj("ApplicationSet", "previews", "argoproj.io/v1alpha1", spec=spec)
    result, _, change = judge([settings()], [settings(), previews], "--skip-remote")
    assert result == code and change["unread" if code else "excluded"]


@pytest.mark.costly
@needs_helm
@pytest.mark.parametrize(("edit", "found"), [({}, {}), (READS, {"missing-dependency": "error"})])
def test_a_repair_is_compared_with_the_last_version_that_rendered(judge, edit, found):
    file, chart = "k8s/templates/all.yaml", "{apiVersion: v2, name: web, version: 1.0.0}"
    commit({"k8s/Chart.yaml": chart, file: [LEFTOVER, zero_replica_workload()]})
    code, new, change = judge(
        {file: "{{ broken"}, {file: [LEFTOVER, zero_replica_workload(image="b:2", **edit)]}
    )
    assert (code, new, len(change["earlier"])) == (len(found), found, 1)


BLANK = [zero_replica_workload() | {"kind": "CHANGE_ME"}]
HEADLESS = "metadata: {name: web}\nspec: {}"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "folder", "code"),
    [
        ({}, "template", 0),
        ({"k8s/apps/a.yaml": [application("other")]}, "new-app", 0),
        ({}, "web", 3),
        ({"k8s/apps/a.yaml": [application("template")]}, "template", 3),
        ({"k8s/template/a.yaml": [zero_replica_workload()]}, "template", 3),
    ],
)
def test_placeholder_file_passes_only_if_nothing_deploys_it(judge, old, folder, code):
    old = {"k8s/other/a.yaml": [settings()], **old}
    result, _, change = judge(old, {f"k8s/{folder}/a.yaml": BLANK})
    assert result == code and change["unread" if code else "excluded"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new", "code", "part"),
    [
        ([zero_replica_workload()], HEADLESS, 3, "unread"),
        ([zero_replica_workload()], "---\n# kind: Deployment", 0, "removed"),
        (None, HEADLESS, 0, "excluded"),
        (None, "apiVersion: apps/v1\nkind: Deploy\nmetdata: {}", 2, "unread"),
        ("\0GITCRYPT", None, 3, "unread"),
        ("\0GITCRYPT", [obj("Secret", "db")], 0, "uncompared"),
        (
            [remote_helm_release("1") | {"metadata": {"name": "db", "namespace": "db"}}],
            None,
            0,
            "uncompared",
        ),
    ],
)
def test_a_damaged_or_removed_unread_file_is_stated(judge, old, new, code, part):
    result, _, change = judge({"k8s/a.yaml": [settings()], "k8s/b.yaml": old}, {"k8s/b.yaml": new})
    assert (result, len(change[part])) == (code, 1)


@pytest.mark.slow
@pytest.mark.usefixtures("kustomize")
@pytest.mark.parametrize(("flags", "code"), [((), 3), (("--skip-remote",), 0)])
def test_dropping_a_remote_base_is_a_change(judge, flags, code):
    file = "k8s/kustomization.yaml"
    old = {file: "resources: [a.yaml, 'https://example.com/base']", "k8s/a.yaml": [settings()]}
    result, _, change = judge(old, {file: "resources: [a.yaml]"}, *flags)
    assert result == code and change["unread" if code else "excluded"]


def test_a_generator_that_becomes_readable_is_not_dropped(judge):
    def version(generator):
        spec = {"generators": [generator], "template": application("web")}
        return {"k8s/set.yaml": [obj("ApplicationSet", "all", "argoproj.io/v1alpha1", spec=spec)]}

    old = version({"pullRequest": {}}) | {"k8s/web/a.yaml": [settings()]}
    assert judge(old, version({"list": {"elements": [{"a": "b"}]}}))[0] == 0


def test_an_edited_application_is_named_although_it_renders_as_before(judge):
    old, new = application("web"), application("web")
    new["spec"]["project"] = "shop"
    change = judge({"k8s/a.yaml": [old], "k8s/web/a.yaml": [settings()]}, {"k8s/a.yaml": [new]})[2]
    assert change["without_effect"] == ["k8s/a.yaml"]


@pytest.mark.slow
@pytest.mark.parametrize(("pod", "is_found"), [({}, True), ({"serviceAccountName": "db"}, False)])
def test_an_unrelated_role_does_not_excuse_a_wrong_role_label(judge, pod, is_found):
    rules = [{"apiGroups": [""], "resources": ["pods"], "verbs": ["patch"]}]
    old = [
        obj("ClusterRole", "agent", "rbac.authorization.k8s.io/v1", rules=rules),
        obj("ServiceAccount", "db"),
        workload(replicas=1, pods=template({"app": "web", "role": "replica"}, pod=pod)),
    ]
    found = judge(old, [*old, service(selector={"app": "web", "role": "primary"})])[1]
    assert ("service-selects-no-pods" in found) == is_found


@pytest.mark.costly
def test_a_note_that_the_base_has_for_another_object_names_the_new_one(run):
    commit([remote_helm_release("1"), zero_replica_workload("api", **READS)])
    pods = template({"app": "b"}, **READS)
    write_files(
        {"k8s/b.yaml": [workload("batch", pods=pods, selector={"matchLabels": {"app": "b"}})]}
    )
    text = " ".join(run()[1].split())
    assert text.startswith("note:") and "the change extends it to Deployment default/batch" in text


@pytest.mark.costly
def test_the_users_of_a_changed_object_that_are_not_simulated_are_named(judge, run):
    users = [zero_replica_workload(f"web-{number:02}", **READS) for number in range(12)]
    _, _, change = judge([settings(), *users], [settings("2"), *users])
    assert len(change["simulated"]) == 10
    assert change["not_simulated"] == ["Deployment default/web-10", "Deployment default/web-11"]
    assert "may also be affected, but not simulated" in run()[1]


@pytest.mark.slow
def test_a_workload_that_a_change_does_not_affect_is_not_named(judge):
    _, _, change = judge(
        [zero_replica_workload(), OTHER], [zero_replica_workload(image="b:2"), OTHER]
    )
    assert change["simulated"] == ["Deployment default/web"]
    assert not change["not_simulated"]
