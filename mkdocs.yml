site_name: wavetank
site_description: A simulator and model checker for Kubernetes
site_dir: build/site
use_directory_urls: false # so that the site also works without a server
hooks: [tools/site_files.py] # paths are relative to the repository, as on GitHub
watch: [README.md, CONTRIBUTING.md, CHANGELOG.md, UPGRADING.md]

theme:
  name: readthedocs
  highlightjs: false # it would load a script from another site

extra_css: [docs/site.css]

markdown_extensions:
  - pymdownx.highlight: {noclasses: true}
  - pymdownx.superfences
  - toc:
      permalink: true
      toc_depth: 3
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

nav:
  - Home: README.md
  - For application teams:
      - docs/getting-started.md
      - docs/check.md
      - docs/pytest.md
      - docs/failures.md
      - docs/passes.md
      - docs/ci.md
  - For control-plane teams:
      - docs/control-plane.md
      - docs/reference/control-plane.md
  - More about tests:
      - docs/runbooks.md
      - docs/api.md
      - docs/recipes.md
      - docs/outages.md
      - docs/requests.md
      - docs/operations.md
      - docs/load.md
      - docs/invariants.md
      - docs/running-clusters.md
      - docs/large-clusters.md
      - docs/traces.md
  - Manifests:
      - docs/repositories.md
      - docs/planning.md
  - Operators:
      - docs/operators.md
      - docs/python-operators.md
      - docs/operator-hunts.md
      - docs/model-controllers.md
      - docs/serve.md
  - Background:
      - docs/concepts.md
      - docs/kubernetes-model.md
      - docs/comparison.md
      - docs/measurements.md
  - Testing the model:
      - docs/model-testing.md
      - docs/search.md
      - docs/proofs.md
      - docs/conformance.md
      - docs/real-kubernetes.md
      - docs/raft-etcd-model.md
      - docs/linearizability.md
      - docs/torn-write.md
  - Reference:
      - docs/reference/index.md
      - docs/reference/cli.md
      - docs/reference/api.md
      - docs/reference/states.md
      - docs/inputs.md
      - docs/reference/compatibility.md
      - docs/reference/machines.md
      - docs/reference/faults.md
      - docs/reference/request-rules.md
      - docs/reference/large-tests.md
      - docs/reference/summaries.md
      - docs/reference/cause-rules.md
      - docs/reference/fix-rules.md
      - docs/reference/trace-rules.md
      - docs/reference/findings.md
      - docs/reference/check-rules.md
      - docs/reference/repository-rules.md
      - docs/reference/planning-rules.md
      - docs/reference/operator-rules.md
      - docs/reference/served-cluster.md
      - docs/reference/components.md
      - docs/reference/fields.md
      - docs/reference/invariants.md
      - docs/reference/guarantees.md
      - docs/reference/bugs.md
      - traces/README.md
      - docs/reference/real-defects.md
      - docs/reference/detection.md
  - Project:
      - CHANGELOG.md
      - UPGRADING.md
      - CONTRIBUTING.md
      - docs/architecture.md
      - benchmarks/README.md
      - tests/selftest/conformance/recorded/README.md
