# `make hunt` finds a counterexample, `make test` runs the quick tests, `make test-slow` runs the
# other tests, and `make check` runs the linters.
# Each creates .venv, with uv if it is installed and otherwise with venv and pip. `make hunt`
# installs only wavetank's dependencies; the other targets add the development tools.

PYTHON ?= python3
VENV := .venv
BIN := $(VENV)/bin
LAID_OUT := build/checked
BASE := $(VENV)/.base
READY := $(VENV)/.ready
PROGRAMS := build/programs
NODE_CLIENT := build/node/node_modules/@kubernetes/client-node
OPERATORS := build/operators
LOWEST_HYPOTHESIS := $(shell sed -n 's/^ *"hypothesis>=\([0-9.]*\)".*/\1/p' pyproject.toml)
LOWEST := build/hypothesis-$(LOWEST_HYPOTHESIS)

.PHONY: hunt test lowest-hypothesis test-slow programs real-programs check docs mutants clean

hunt: $(BASE)  ## Find real bugs, print one counterexample, and test every model (about a minute)
	@$(BIN)/wavetank hunt --tour

test test-slow: export PYTHONDONTWRITEBYTECODE =  # or every test process compiles the model again
test: $(READY)  ## Run the quick tests and the saved traces, on all cores
	$(BIN)/python -m pytest -n auto --dist worksteal -m "not slow"

test-slow: $(READY)  ## Run the tests marked slow, on all cores
	$(BIN)/python -m pytest -n auto --dist worksteal -m slow

# The lowest release that pyproject.toml allows, in front of the one in .venv.
lowest-hypothesis: export PYTHONDONTWRITEBYTECODE =
lowest-hypothesis: $(READY) $(LOWEST)  ## Run a sample of the machine tests on the lowest Hypothesis
	PYTHONPATH=$(abspath $(LOWEST)) WAVETANK_EXPECTED_HYPOTHESIS=$(LOWEST_HYPOTHESIS) $(BIN)/python -m pytest -q \
	  tests/drivers/test_hypothesis_releases.py tests/compat/test_hypothesis_modes.py

$(LOWEST): | $(READY)
	@if command -v uv >/dev/null 2>&1; then installer="uv pip install --python $(BIN)/python"; \
	else installer="$(BIN)/python -m pip install --disable-pip-version-check"; fi; \
	$$installer --quiet --target $@ hypothesis==$(LOWEST_HYPOTHESIS) || { rm -rf $@; exit 1; }

programs: $(PROGRAMS)/.ready $(NODE_CLIENT)  ## Install Go, helm, a control plane and the Node client

# Dask's operator pins its own dependencies, so it gets an environment of its own.
real-programs: programs  ## Run all tests of real programs, including the slow ones
	@$(MAKE) --no-print-directory VENV=$(OPERATORS) $(OPERATORS)/.dask
	WAVETANK_REAL_PROGRAMS=1 $(OPERATORS)/bin/python -m pytest -rs \
	  $$(grep -rlE --include='test_*.py' 'import.*real_programs|real_programs import' tests)

docs: $(READY)  ## Generate docs/reference/
	@for generator in tools/*_reference.py; do echo $$generator; $(BIN)/python $$generator || exit 1; done
	$(BIN)/python -m tests.docs.linters

mutants: $(READY)  ## Run mutation testing on the Kubernetes model (about 15 minutes)
	$(BIN)/wavetank bench mutants --sample 600 --seed 2612 --timeout 4s --until-detected \
	  --files model/apiserver model/controllers model/kubelet model/scheduler \
	  --recordings tests/conform/recorded tests/conform/requests/recorded_1.20_and_1.34.jsonl.gz $(RECORDINGS)

check: $(READY)  ## Check formatting, lint, types and import directions
	$(BIN)/ruff format --check .
	$(BIN)/ruff check .
	@rm -rf $(LAID_OUT) && mkdir -p $(LAID_OUT)  # the installed layout, for mypy and lint-imports
	@cp -r wavetank $(LAID_OUT)/ && cp -r model invariants $(LAID_OUT)/wavetank/
	cd $(LAID_OUT) && PYTHONPATH=. ../../$(BIN)/mypy --config-file ../../pyproject.toml --cache-dir ../../.mypy_cache
	cd $(LAID_OUT) && PYTHONPATH=. ../../$(BIN)/lint-imports --config ../../pyproject.toml --cache-dir ../../.import_linter_cache

.venv: $(READY)

# Without micromamba or npm, the tests of these programs are skipped.
$(PROGRAMS)/.ready:
	@if command -v micromamba >/dev/null 2>&1; then \
	  echo "Installing Go, helm and Kubernetes 1.34.3 into $(PROGRAMS)" && \
	  micromamba create --yes --quiet --prefix "$(abspath $(PROGRAMS))" \
	    --override-channels --channel conda-forge go-nocgo kubernetes-helm kubernetes-server=1.34.3 && \
	  touch $@; \
	else \
	  echo "micromamba not found: not installing Go, helm, kube-scheduler and kube-controller-manager"; \
	fi

$(NODE_CLIENT):
	@if command -v npm >/dev/null 2>&1; then \
	  mkdir -p build/node && npm install --prefix build/node --no-audit --no-fund --ignore-scripts \
	    --save-exact @kubernetes/client-node@1.4.0; \
	else \
	  echo "npm not found: not installing the Node client"; \
	fi

$(VENV)/.dask: $(READY)
	$(call install,.[dev],dask-kubernetes==2026.3.0)
	@touch $@

# $(call install,PROJECT,PACKAGES). pip does not precompile, which would take as long as the rest.
define install
@if command -v uv >/dev/null 2>&1; then \
  uv pip install --quiet --python $(BIN)/python -e '$(1)' $(2); \
else \
  $(BIN)/python -m pip install --quiet --disable-pip-version-check --no-compile -e '$(1)' $(2); \
fi
endef

$(BIN)/python:
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 11))' || \
	  { echo "wavetank needs Python 3.11 or later; try: make PYTHON=python3.12 $(MAKECMDGOALS)"; exit 1; }
	@if command -v uv >/dev/null 2>&1; then \
	  uv venv --quiet --allow-existing --python "$(PYTHON)" $(VENV); \
	else \
	  $(PYTHON) -m venv $(VENV); \
	fi || { rm -f $@; exit 1; }

$(BASE): pyproject.toml setup.py | $(BIN)/python
	@echo "Installing wavetank into $(VENV)"
	$(call install,.)
	@touch $@

$(READY): pyproject.toml setup.py | $(BIN)/python
	@echo "Installing wavetank and the development tools into $(VENV) (about a minute)"
	$(call install,.[dev])
	@touch $(BASE) $@

clean:
	rm -rf $(VENV) .pytest_cache .mypy_cache .ruff_cache .hypothesis
