"""The release of each object, derived from what the tools leave in rendered manifests."""

from wavetank.manifests.located_yaml import SourceLocation
from wavetank.manifests.read import read_manifests_text
from wavetank.manifests.releases import release_index_of
from wavetank.manifests.unread import UnreadInput


def config_map(name, source="", metadata=""):
    comment = f"# Source: {source}\n" if source else ""
    return (
        f"---\n{comment}apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: {name}, {metadata}}}\n"
    )


def instance_label(name):
    return f"labels: {{app.kubernetes.io/instance: {name}}}"


def release_names(*documents):
    manifests = read_manifests_text([("all.yaml", "".join(documents))])
    return [release_index_of(manifests).of(obj) for obj in manifests.objects]


def test_subcharts_and_unlabelled_objects_belong_to_their_chart():
    assert release_names(
        config_map("a", "shop/templates/a.yaml", instance_label("prod")),
        config_map("b", "shop/charts/db/templates/b.yaml"),
        config_map("c", "platform/templates/c.yaml"),
        config_map("d"),
    ) == ["chart shop", "chart shop", "chart platform", ""]


def test_a_chart_that_is_rendered_twice_is_two_releases():
    assert release_names(
        config_map("a", "app/templates/plain.yaml"),
        config_map("b", "app/templates/env.yaml", instance_label("one")),
        config_map("c", "app/templates/env.yaml", instance_label("two")),
    ) == ["Helm release one", "Helm release one", "Helm release two"]


def test_marks_of_helm_flux_and_argo_cd_name_the_release():
    flux = "kustomize.toolkit.fluxcd.io"
    assert release_names(
        config_map("a", metadata="annotations: {argocd.argoproj.io/tracking-id: 'web:/x:y/z'}"),
        config_map("b", metadata=f"labels: {{{flux}/name: apps, {flux}/namespace: flux}}"),
    ) == ["Application web", "Kustomization flux/apps"]


def test_an_unread_release_supplies_its_namespace_and_an_invalid_document_only_itself():
    place = SourceLocation("a.yaml", 1, 1)
    release = UnreadInput("HelmRelease shop/web", "remote", place, namespace="shop")
    assert release.may_supply("Service", "shop", "x") and release.may_supply("ClusterRole", "")
    assert not release.may_supply("Service", "other", "x")
    invalid = UnreadInput("Secret shop/db", "bad", place, namespace="shop", is_invalid=True)
    assert invalid.may_supply("Secret", "shop", "db")
    assert not invalid.may_supply("Secret", "shop", "other")
