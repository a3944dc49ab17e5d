# `make demo` and `make test` install everything that is missing.

# The Python of a new environment; by default, the version in .python-version.
PYTHON ?=
VENV   ?= .venv
BIN    := $(VENV)/bin
DATA   ?= data
SAMPLES := $(filter-out %.json %.md,$(wildcard samples/*))
LOCKS  := deploy/requirements
TEST_PROCESSES ?= 3
# Node is linked into the virtual environment, and its tools come from package-lock.json.
NODE_TOOLS := node_modules/.installed
WITH_NODE := env PATH="$(abspath $(BIN)):$(CURDIR)/node_modules/.bin:$$PATH"

.DEFAULT_GOAL := help
.PHONY: bench bundle byte-code check clean compose-check coverage demo docs example format help lock run servers
.PHONY: audit bench-publish cluster-check image-name models-check update-pins
.PHONY: test test-decoders test-long test-quick test-system
.PHONY: always face-model installed large-models quick-and-smoke small-models system-test-programs

help: ## List the targets
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:[^#]*## /\t/' | expand -t 16

demo: $(VENV)/.embedded ## Install everything, start the pipeline and process the samples
	@$(RUN_DEMO) || { $(LACKS_RABBITMQ) && sh .ci/install-packages rabbitmq-server && $(RUN_DEMO); }
	@echo "next, see these photos in the web UI and try the API: make run"

# The demo installs RabbitMQ itself while the models download, so the fallback comes afterwards.
RUN_DEMO = $(BIN)/photo-pipeline demo $(SAMPLES) --data $(DATA)
LACKS_RABBITMQ = ! $(BIN)/python .ci/install-rabbitmq $(DATA) 2>/dev/null

run: installed ## Serve on http://localhost:8000, at first with the samples
	@sh .ci/serve $(BIN) $(DATA) $(SAMPLES)

example: $(VENV)/.example ## Serve the example application on http://localhost:3000
	@$(call install_rabbitmq,$(DATA)/example)
	@$(BIN)/python docs/example/run.py $(DATA)/example

docs: $(VENV)/.dev ## Generate the reference pages, and build the manual into build/site
	$(BIN)/python -m docs.generate
	$(BIN)/zensical build --strict --clean
	@echo "read it: $(BIN)/python -m http.server --bind 127.0.0.1 --directory build/site 8001"

test: $(VENV)/.dev ## Run linters, type checks, the quick tests, and the main job on real servers
	@$(call install_rabbitmq)
	@echo "running the checks and tests side by side; each part prints its output when it ends"
	@$(SHOW_PROGRESS) $(MAKE) $(IN_PARTS) check quick-and-smoke

test-quick: face-model $(NODE_TOOLS) ## Run the unit tests that need no RabbitMQ, browser or large model; T=path runs a part
	$(PYTEST) -q -m quick $(or $(T),--numprocesses=auto --dist=loadfile tests/unit)

# These libraries decode uploads, or work on their pixels.
DECODERS := pillow pillow-heif imagecodecs rawpy c2pa-python cykooz-resizer zxing-cpp

test-decoders: $(VENV)/.dev ## Run the imaging tests with the newest decoders, also beyond our version ranges
	@sh .ci/install-packages libfribidi-bin libimage-exiftool-perl
	$(MAKE) $(VENV)-decoders/.dev VENV=$(VENV)-decoders
	$(VENV)-decoders/bin/pip install --quiet --upgrade --only-binary=:all: --no-warn-conflicts $(DECODERS)
	@$(VENV)-decoders/bin/pip freeze | grep -i $(addprefix -e ^,$(subst -,.,$(DECODERS)))
	$(VENV)-decoders/bin/python -m pytest -q $(SIDE_BY_SIDE) -m "not long" $(or $(T),tests/unit/imaging)

audit: $(VENV)/audit/.installed ## Look for known vulnerabilities in the packages of runtime.lock
	$(BIN)/python .ci/audit $(VENV)/audit/bin/pip-audit $(LOCKS)/runtime.lock

test-system: system-test-programs large-models byte-code ## Run the other tests: browser, large models, failures, upgrade; T=path
	$(PYTEST) $(SIDE_BY_SIDE) -m system $(T)

test-long: system-test-programs large-models byte-code ## Run sheer volume, upgrades from older releases, and the slowest other tests; PART=name or T=path
ifneq ($(PART),rabbitmq)
	$(PYTEST) $(SIDE_BY_SIDE) -m long $(if $(PART),$(or $(long-$(PART)),$(error PART must be one of: $(LONG_PARTS)))) $(T)
endif
ifeq ($(or $(PART),$(T),rabbitmq),rabbitmq)
	[ "$$(uname -m)" = x86_64 ] || { echo "skipping the part rabbitmq, which needs x86-64"; exit 0; }; \
		scripts=$$($(BIN)/python .ci/install-newest-rabbitmq) && \
		TEST_RABBITMQ="$$scripts" $(PYTEST) $(SIDE_BY_SIDE) $(or $(T),$(long-rabbitmq))
endif

# Together, these parts have all long tests. The weekly workflow runs them side by side.
LONG_PARTS := partitions failures upgrades operations features rest rabbitmq
long-partitions := tests/chaos/partitions tests/chaos/test_soak.py
long-failures := tests/chaos $(addprefix --ignore=,$(long-partitions))
long-upgrades := tests/e2e/upgrades
long-operations := tests/e2e/operations
long-features := tests/e2e $(addprefix --ignore=,$(long-upgrades) $(long-operations))
long-rest := tests/lifecycle tests/integration tests/smoke tests/unit tests/deploy tests/released
# This part repeats tests, long or not, on the RabbitMQ of Debian unstable.
long-rabbitmq := tests/chaos/test_outages.py::test_the_broker_is_killed_under_50_photos_and_no_role_restarts \
	tests/integration/broker

# Each part has one pytest process, which imports only its own tests, and only one part starts
# RabbitMQ. For thousands of short tests, that takes much less CPU time than pytest-xdist.
IN_PARTS := --no-print-directory --jobs=$(TEST_PROCESSES) --keep-going --output-sync=target
SHOW_PROGRESS := $(BIN)/python .ci/show-progress 20
API_AND_JOBS := $(addprefix tests/unit/,api client cli site backup reconcile migrations)
part-unit := tests/unit $(addprefix --ignore=,$(API_AND_JOBS))
part-servers := tests/smoke tests/integration/stores tests/released
part-photos := tests/unit/api/photos tests/unit/api/moderation
part-api := $(API_AND_JOBS) $(addprefix --ignore=,$(part-photos))
part-chosen = $(SIDE_BY_SIDE) $(T)

# The longest part begins first, so that no part runs alone at the end.
quick-and-smoke: $(if $(T),part-chosen,part-api part-unit part-servers part-photos)

# No process of these tests may download a further model.
part-%: $(NODE_TOOLS) small-models byte-code
	HF_HUB_OFFLINE=1 $(PYTEST) -q -m "quick or smoke" $($@)

coverage: system-test-programs large-models byte-code ## Measure branch coverage, also in child processes; T=path
	$(BIN)/coverage erase
	$(BIN)/coverage run -m pytest $(SIDE_BY_SIDE) -m "not long" $(T); tests=$$?; \
		$(BIN)/coverage combine -q && $(BIN)/coverage html -q && $(BIN)/coverage report && exit $$tests

format: $(VENV)/.dev $(NODE_TOOLS) ## Format the code, sort imports, and bundle the web UI
	$(BIN)/ruff check --select I --fix
	$(BIN)/ruff format
	$(WITH_NODE) biome check --write --linter-enabled=false
	@$(MAKE) --no-print-directory bundle

bundle: $(NODE_TOOLS) ## Bundle the scripts and style sheets of the web UI; commit the result
	$(WITH_NODE) npm run --silent bundle

# Hundreds of processes start, and may keep no byte code (PYTHONDONTWRITEBYTECODE).
byte-code: $(VENV)/.dev
	@$(BIN)/python -m compileall -q src

# The models are downloaded once per user, and not within the time limit of the first test.
small-models: face-model
	@PHOTO_UNDERSTANDING=off PHOTO_UNSAFE_MODEL=open-nsfw $(BIN)/photo-pipeline download-models || \
		echo "continuing: a test fails if it needs a missing model"

large-models: face-model
	@PHOTO_UNDERSTANDING=search PHOTO_UNSAFE_MODEL=open-nsfw $(BIN)/photo-pipeline download-models

face-model: $(VENV)/.dev
	@$(BIN)/python -P tests/support/face_model.py

# pytest keeps the byte code of the tests, because rewriting their assertions is slow.
PYTEST := PYTHONDONTWRITEBYTECODE= $(BIN)/python -m pytest
# The tests of a file share servers, so each file runs in one process, in the order of testpaths.
# Three processes keep two cores busy, because many tests wait for servers.
SIDE_BY_SIDE := --numprocesses=$(TEST_PROCESSES) --dist=loadfile --no-loadscope-reorder

bench: $(VENV)/.dev $(VENV)/.bench $(VENV)/thumbor/.installed servers ## Compare the speed with thumbor, Celery and others; PARTS=names
	@sh .ci/install-packages lomiri-wallpapers-16.04 mate-backgrounds nginx
	@PHOTO_UNDERSTANDING=search PHOTO_UNSAFE_MODEL=open-nsfw $(BIN)/photo-pipeline download-models
	$(BIN)/python tests/bench/run.py $(PARTS) --folder $(DATA)/bench

bench-publish: $(VENV)/.bench ## Write the results of "make bench" into the manual and the README
	$(BIN)/python tests/bench/publish.py $(DATA)/bench
	$(BIN)/python tests/bench/capacity.py

SHELL_SCRIPTS = photo-pipeline .ci/minimal-debian .ci/run $(shell grep -rlsx '\#!/bin/sh' .ci deploy)

# Each check is a target, so that "make test" runs all of them, and can name those that fail.
CHECKS := $(addprefix check-,ruff format mypy imports shell biome tsc)
.PHONY: $(CHECKS)

check: $(CHECKS) ## Run linters, type checks and import contracts

check-ruff: $(VENV)/.dev
	$(BIN)/ruff check

check-format: $(VENV)/.dev
	$(BIN)/ruff format --check

check-mypy: $(VENV)/.dev
	$(BIN)/mypy

check-imports: $(VENV)/.dev
	$(BIN)/lint-imports

check-shell: $(VENV)/.dev
	$$($(BIN)/python .ci/install-shellcheck) $(SHELL_SCRIPTS)

check-biome: $(VENV)/.dev $(NODE_TOOLS)
	$(WITH_NODE) biome ci --error-on-warnings

check-tsc: $(VENV)/.dev $(NODE_TOOLS)
	$(BIN)/python -P tests/support/openapi_types.py build/openapi.d.ts
	$(WITH_NODE) tsc

compose-check: $(VENV)/.dev ## Run compose.yml in Docker, and kill parts of it under load
	$(BIN)/python -m pytest tests/containers --timeout=1800 -s

cluster-check: $(VENV)/.dev ## Run the manual's Kubernetes commands in the cluster of the current kubectl context
	$(BIN)/python -m pytest tests/cluster --timeout=1800 --exitfirst -sv

models-check: $(VENV)/.dev ## Download the NSFW and OCR models from their makers, and run them
	$(BIN)/python -m pytest tests/hub

image-name: ## Print the name of the container image
	@sed -n 's/.*:-\(.*\)}$$/\1/p' deploy/base/image.yml

lock: $(VENV)/.dev ## Update the lock files after a change of pyproject.toml
	$(COMPILE) pyproject.toml $(INSTALLED) -o $(LOCKS)/runtime.lock
	$(COMPILE) pyproject.toml --extra detect --extra embedded -o $(LOCKS)/embedded.lock
	$(COMPILE) pyproject.toml $(INSTALLED) --extra embedded --extra dev -o $(LOCKS)/dev.lock
	$(COMPILE) pyproject.toml $(INSTALLED) --extra embedded --extra bench -o $(LOCKS)/bench.lock
	printf '%s\n' fastapi jinja2 python-multipart uvicorn | \
		$(COMPILE) - -c $(LOCKS)/dev.lock -o $(LOCKS)/example.lock
	printf 'hatchling\neditables\n' | $(COMPILE) - -c $(LOCKS)/dev.lock -o $(LOCKS)/build.lock
	echo 'thumbor>=7.8,<8' | $(COMPILE) - -o $(LOCKS)/thumbor.lock
	echo 'pip-audit>=2.10,<3' | $(COMPILE) - -o $(LOCKS)/audit.lock
	echo py-rattler | $(COMPILE) - -c $(LOCKS)/dev.lock -o $(LOCKS)/rattler.lock
	echo uv | $(COMPILE) - -c $(LOCKS)/dev.lock -o $(LOCKS)/uv.lock

update-pins: $(VENV)/.dev ## Raise every pin of the lock files to the newest version in its range
	$(MAKE) lock LOCK_OPTIONS=--upgrade

INSTALLED := --extra detect --extra s3 --extra pgvector --extra credentials --extra raw
COMPILE := $(BIN)/uv pip compile -q --universal --generate-hashes --no-header \
	--no-emit-index-url --no-emit-find-links $(LOCK_OPTIONS)

# -- set-up --------------------------------------------------------------------------------

# Whatever installs something depends on this, so the system and Python are checked first.
$(VENV)/.python: always
	@sh .ci/make-venv "$(PYTHON)" $(VENV)

installed: $(VENV)/.embedded
	@$(call install_rabbitmq,$(DATA))

# apt, which needs root, is the fallback where conda-forge's RabbitMQ cannot work.
install_rabbitmq = $(BIN)/python .ci/install-rabbitmq $(1) || sh .ci/install-packages rabbitmq-server

INSTALL_LOCKED := $(BIN)/python .ci/install-locked

$(VENV)/.embedded: $(VENV)/.python $(LOCKS)/embedded.lock $(LOCKS)/build.lock pyproject.toml
	@echo "installing Python packages: 140 MB, if they are not cached"
	@$(INSTALL_LOCKED) $(LOCKS)/embedded.lock $(LOCKS)/build.lock
	@touch $@

$(VENV)/.dev: $(VENV)/.python $(LOCKS)/dev.lock $(LOCKS)/uv.lock pyproject.toml
	$(INSTALL_LOCKED) $(LOCKS)/dev.lock
	@touch $@ $(VENV)/.embedded $(VENV)/.example

$(VENV)/.node: $(VENV)/.dev package.json
	$(BIN)/python .ci/install-node
	@touch $@

$(NODE_TOOLS): package.json package-lock.json | $(VENV)/.node
	$(WITH_NODE) npm ci --loglevel=error
	@echo '*' >node_modules/.gitignore
	@touch $@

$(VENV)/.example: $(VENV)/.embedded $(LOCKS)/example.lock
	$(INSTALL_LOCKED) $(LOCKS)/example.lock
	@touch $@

$(VENV)/.bench: $(VENV)/.embedded $(LOCKS)/bench.lock
	$(INSTALL_LOCKED) $(LOCKS)/bench.lock
	@touch $@

# thumbor needs other versions of Pillow and webcolors than this project.
$(VENV)/thumbor/.installed: $(VENV)/.python $(LOCKS)/thumbor.lock
	$(BIN)/python -m venv $(@D)
	$(@D)/bin/python -m pip install --quiet --require-hashes -r $(LOCKS)/thumbor.lock
	@touch $@

$(VENV)/audit/.installed: $(VENV)/.python $(LOCKS)/audit.lock
	$(BIN)/python -m venv $(@D)
	$(@D)/bin/python -m pip install --quiet --require-hashes -r $(LOCKS)/audit.lock
	@touch $@

servers: $(VENV)/.embedded ## Install RabbitMQ if it is missing
	@$(call install_rabbitmq)

system-test-programs: $(NODE_TOOLS)
	@sh .ci/install-packages awscli caddy chromium-headless-shell curl faketime git iproute2 jq \
		libfribidi-bin libimage-exiftool-perl nftables nginx openssl pgbouncer prometheus \
		rabbitmq-server rclone restic rsync varnish

clean: ## Delete the virtual environments, caches and build results, but keep the photos
	rm -rf $(VENV) $(VENV)-decoders htmlcov .coverage*
	rm -rf node_modules build .mypy_cache .ruff_cache .pytest_cache .import_linter_cache
	@[ ! -d "$(DATA)" ] || echo "kept the photos and the database in $(DATA)"
