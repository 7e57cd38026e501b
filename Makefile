# Two commands: `make hunt` finds counterexamples, `make test` runs the whole suite.
# Each makes its own environment in .venv, with uv where it is installed, else venv and pip.

PYTHON ?= python3
VENV := .venv
BIN := $(VENV)/bin
LAID_OUT := build/checked
READY := $(VENV)/.ready

.PHONY: mutants hunt test check clean

hunt: $(READY)  ## hunt the shipped worlds, clean and with real bugs put back (about a minute)
	$(BIN)/wavetank hunt --tour

test: export PYTHONDONTWRITEBYTECODE =  # else each process of the suite compiles the model anew
test: $(READY)  ## the whole test suite, saved traces included, on all cores
	$(BIN)/python -m pytest -n auto --dist worksteal

mutants: $(READY)  ## how many small mistakes in the Kubernetes half are noticed; a quarter of an hour
	$(BIN)/wavetank bench mutants --sample 600 --seed 2612 --seconds 4 --until-noticed \
	  --files model/apiserver model/controllers model/kubelet model/scheduler \
	  --recordings tests/conform/recorded tests/conform/requests/recorded_1.20_and_1.34.jsonl.gz $(RECORDINGS)

check: $(READY)  ## format, lint, types, import directions
	$(BIN)/ruff format --check .
	$(BIN)/ruff check .
	@rm -rf $(LAID_OUT) && mkdir -p $(LAID_OUT)  # as installed: what mypy and lint-imports follow
	@cp -r wavetank $(LAID_OUT)/ && cp -r model invariants $(LAID_OUT)/wavetank/
	cd $(LAID_OUT) && PYTHONPATH=. ../../$(BIN)/mypy --config-file ../../pyproject.toml --cache-dir ../../.mypy_cache
	cd $(LAID_OUT) && PYTHONPATH=. ../../$(BIN)/lint-imports --config ../../pyproject.toml --cache-dir ../../.import_linter_cache

.venv: $(READY)

$(READY): pyproject.toml setup.py
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 11))' || \
	  { echo "wavetank needs Python 3.11 or later; try: make PYTHON=python3.12 $(MAKECMDGOALS)"; exit 1; }
	@if command -v uv >/dev/null 2>&1; then \
	  echo "making $(VENV) with uv"; \
	  uv venv --quiet --allow-existing --python "$(PYTHON)" $(VENV) && \
	  uv pip install --quiet --python $(BIN)/python -e '.[dev]'; \
	else \
	  echo "making $(VENV) with pip, which says nothing for a minute"; \
	  $(PYTHON) -m venv $(VENV) && \
	  $(BIN)/python -m pip install --quiet --disable-pip-version-check -e '.[dev]'; \
	fi
	@touch $@

clean:
	rm -rf $(VENV) .pytest_cache .mypy_cache .ruff_cache .hypothesis
