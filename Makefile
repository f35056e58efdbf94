# Everything this tree can do for a developer. `make` alone lists the usual targets.
#
# After `source .tools/rocksdb.sh`, plain cargo shares with make what they have compiled.

SHELL := /bin/bash -euo pipefail
MAKEFLAGS += --no-print-directory

SEEDS ?= 10000
SEED ?=
TEST ?=
CRATE ?=
VERSION ?=
DEMO ?= demo
JOBS ?= 100000
PAGES ?=

target := $(or $(CARGO_TARGET_DIR),target)
quorla := $(target)/release/quorla
python := client/python/src
in_env := source .tools/env.sh; source .tools/rocksdb.sh;
# Programs that are measured or published compile their own RocksDB.
in_release_env := source .tools/env.sh; export ROCKSDB_COMPILE=1;
with_dev_program = QUORLA_TESTS_PROGRAM="$$(realpath $(target))/debug/quorla"
# Makes the venv .tools/$(2), with the Python library and the requirements of the folder $(1).
with_requirements = { cmp -s $(1)/requirements.txt .tools/$(2)/installed.txt || { python3 -m venv .tools/$(2) \
	&& .tools/$(2)/bin/pip install --quiet -r $(1)/requirements.txt --editable client/python && cp $(1)/requirements.txt .tools/$(2)/installed.txt; }; }
with_release_program = QUORLA_TESTS_PROGRAM="$$(realpath $(quorla))"
# The packages that need no RocksDB, not even for their tests.
packages_of = cargo tree --quiet --workspace --prefix none $(1) | grep -o '^quorla-[a-z-]*' | sort -u
light_packages = $(shell comm -23 <($(call packages_of,--depth 0)) <($(call packages_of,--invert librocksdb-sys)))
# Prints the targets of the file $(1) that have a description.
list = sed -n 's/^\([a-z-]*\):[^\#]*\#\# \(.*\)/  \1\t\2/p' $(1) | expand -t 28

.DEFAULT_GOAL := help
.NOTPARALLEL:

help: ## this list
	@$(call list,Makefile)

help-tests: ## more targets: stages of `test`, and tests that need more time, root or other programs
	@$(call list,tests/targets.mk)

help-benches: ## more targets: benchmarks, drills at full size, and comparisons with other systems
	@$(call list,benches/targets.mk)

help-release: ## more targets: the image, the chart, and the steps of a release
	@$(call list,scripts/release.mk)

setup: ## install what the build lacks, saying what and why (the others call it)
	@scripts/setup.sh

build: setup ## the program and all tests, in the dev profile
	@$(in_env) cargo build --workspace --bins --tests

release: ## the program, at target/release/quorla
	@scripts/setup.sh program
	@$(in_release_env) cargo build --release --bin quorla

remote: ## the command line without the server, also on macOS, at target/remote/quorla; IMAGE=REGISTRY/NAME is for its `dev`
	@scripts/remote.sh build $(IMAGE)

package: ## a Python wheel, npm packages, a .deb and a tarball in target/package/; PGO=1 optimises them with a profile
	@scripts/package.sh

check: fmt-check ## the quick checks: formatting, and lints and tests of the packages that need no RocksDB
	@echo '--- lints'
	@$(in_env) cargo clippy $(addprefix --package ,quorla-features $(light_packages)) --tests -- -D warnings
	@echo '--- tests'
	@$(in_env) QUORLA_SIM_SEEDS=100 QUORLA_TESTS_PACKAGES='$(light_packages)' scripts/tests.sh

test: ## everything that must pass, with the time of each stage (.ci/run runs this)
	@scripts/stages.sh

test-long: export QUORLA_TESTS_LONG = 1
test-long: docs ## before a release: also the slow tests, with more work and more seeds; TEST=name runs only such Rust tests
	@$(in_env) QUORLA_SIM_SEEDS=$(SEEDS) NEXTEST_PROFILE=long scripts/tests.sh $(TEST)
	@$(if $(TEST),,$(MAKE) --keep-going test-python test-typescript)

fmt: setup ## format the tree
	@$(in_env) cargo fmt --all

fmt-check: setup
	@echo '--- formatting'
	@$(in_env) cargo fmt --all -- --check

clippy: setup ## lints, warnings are errors
	@echo '--- lints'
ifeq ($(notdir $(RUSTC_WORKSPACE_WRAPPER)),lint-and-compile.sh)
	@$(in_env) cargo build --workspace --all-targets
else
	@$(in_env) cargo clippy --workspace --all-targets -- -D warnings
endif

docs: setup ## documentation of our crates, warnings are errors
	@echo '--- documentation'
	@$(in_env) RUSTDOCFLAGS='-D warnings -A rustdoc::private-intra-doc-links' cargo doc --workspace --no-deps --document-private-items

doctest: setup
	@echo '--- examples in the documentation'
	@$(in_env) cargo test --workspace --doc

tests: setup ## the Rust tests; TEST=name builds and runs only those with this in their name, CRATE=ledger those of a crate
	@echo '--- tests'
	@$(in_env) QUORLA_SIM_SEEDS=250 QUORLA_TESTS_PACKAGES='$(addprefix quorla-,$(CRATE))' scripts/tests.sh $(TEST)

test-python: lint-python build ## the Python client and the console, against clusters of their own
	@echo '--- the Python client and the console'
	@$(with_dev_program) scripts/python.sh test

python-types: build ## generates the JSON types of the Python client from the OpenAPI document
	@$(with_dev_program) scripts/python.sh types

test-typescript: build ## the TypeScript library: types, lints, format, and tests against clusters of their own
	@echo '--- the TypeScript library'
	@$(with_dev_program) scripts/typescript.sh test

typescript-types: build ## generates the JSON types of the TypeScript library from the OpenAPI document
	@$(with_dev_program) scripts/typescript.sh types

stored: build ## at a release: records its formats, and samples of all that it stores, in tests/released/VERSION
	@$(with_dev_program) scripts/python.sh record '$(or $(VERSION),$(error name the release: make stored VERSION=0.5.0))'
	@$(in_env) QUORLA_KEEP_STORED_IN="$$PWD/tests/released/$(VERSION)" cargo test --workspace --test all stored::one_of_everything

released: ## builds the newest release (or VERSION) from its commit, for the upgrade tests
	@scripts/released.sh $(VERSION)

guides: build ## runs the commands of the manual, or of PAGES, and renews the output that differs
	@scripts/typescript.sh prepare
	@$(with_dev_program) scripts/python.sh guides $(PAGES)

reference: build ## renews the generated pages of docs/reference/
	@scripts/typescript.sh prepare
	@$(with_dev_program) scripts/python.sh reference

site: ## the manual as a web site in target/site/html, for the address SITE_URL (needs npm)
	@scripts/site/build.sh

measure-manual: ## the manual's shares of code and tables, its commands with output, pictures, pronouns and words
	@python3 -B scripts/site/measure.py $(PAGES)

picture: release ## renews the pictures of the console: docs/console.png and docs/pictures/
	@$(with_release_program) scripts/python.sh picture

tidy: setup ## the rules of the source tree: layers, sizes, words and links
	@$(in_env) QUORLA_TESTS_PACKAGES=quorla-tidy scripts/tests.sh

sim: setup ## the simulation: SEEDS=N many seeds, or SEED=N to replay one
	@$(in_env) QUORLA_SIM_SEEDS=$(SEEDS) QUORLA_SIM_SEED=$(SEED) QUORLA_TESTS_PACKAGES=quorla-sim NEXTEST_PROFILE=sim \
	  scripts/tests.sh $(if $(SEED),every_seed)

demo: ## three nodes, real jobs, the leader killed in the middle, a verdict
	@scripts/setup.sh program
	@$(in_env) cargo build --release --bin quorla
	@$(quorla) $(DEMO)

include tests/targets.mk benches/targets.mk scripts/release.mk

.PHONY: $(shell sed -n 's/^\([a-z-]*\):.*/\1/p' $(MAKEFILE_LIST))
