"""The time limit is divided among environments by their size."""

from tests.checks.git_inputs import write_files
from tests.checks.pairs import shop
from wavetank.checks import environments
from wavetank.checks.entry_point import check


def test_a_large_environment_gets_most_of_the_time(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    large = "\n---\n".join(shop().replace("shop", f"shop{n}") for n in range(12))
    write_files({".git/HEAD": "", "a/all.yaml": f"{large}\n---\n{shop()}"})
    write_files({"b/all.yaml": shop("replicas: 7")})
    deadlines = []

    def record(manifests, options, **_):
        deadlines.append(options.ends)
        return options.empty_result()

    monkeypatch.setattr(environments, "check_manifests", record)
    check(["."], budget="100000s")
    first, last = deadlines
    assert 0 < last - first < 25_000
