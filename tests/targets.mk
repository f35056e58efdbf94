# Further stages of `make test`, and the tests that need more time, root or other programs. The Makefile at the root includes
# them, and `make help-tests` lists them.

API_SECONDS ?= 20
RATE ?= 200

test-packages: setup ## installs the packages from PyPI and npm that the tests need (their targets do that too)
	@echo '--- packages for the tests'
	@scripts/python.sh prepare
	@scripts/python.sh prepare api
	@scripts/typescript.sh prepare

# The advisory database lies on a network that a build machine need not reach: `cargo deny check advisories` by hand.
deny: setup ## licences, banned crates and sources, where cargo-deny is installed
	@echo '--- dependencies'
	@$(in_env) if scripts/needs.sh require cargo-deny 'make deny (the tidy test checks the same rules)'; \
	  then cargo deny --locked check licenses bans sources; else [ $$? = 77 ]; fi

lint-python: setup ## format, lints and types of the Python code
	@echo '--- lints of Python'
	@scripts/python.sh lint

test-api: build ## the HTTP API of a cluster that is thrown away, held to its own document for API_SECONDS
	@$(with_dev_program) QUORLA_API_SECONDS=$(API_SECONDS) scripts/python.sh api

test-remote: ## the tests of the command line without the server that need no cluster; it also runs on macOS
	@scripts/remote.sh test

check-macos: ## on Linux: whether that program compiles for both processors of macOS (needs micromamba)
	@scripts/remote.sh check-macos

test-ops: ## the Helm chart, the Compose file and the workflows, checked by their own tools (needs micromamba)
	@scripts/ops.sh check

prove-proxy: build ## pip, uv, npm, git, curl, cargo, apt and Node's fetch in sandboxes with a list of hosts (root, micromamba; 2 minutes)
	@$(with_dev_program) tests/proxy/run.sh clients

prove-coding-agent: build ## Codex with a list of hosts, a budget and a workspace, and what it can't reach (root, micromamba, debootstrap, umoci)
	@$(with_dev_program) tests/proxy/run.sh agent

prove-images: build ## an image of debootstrap, imported and pulled, runs Python on a node that has none (root; 5 minutes)
	@$(with_dev_program) QUORLA_TESTS_LONG=1 scripts/python.sh only tests/test_images.py

prove-containers: build ## the chart under Kubernetes' real control plane, and the Compose file, as processes in namespaces (root; 10 minutes)
	@scripts/ops.sh prove "$$(realpath $(target))/debug/quorla" $(ONLY)

prove-linux: ## the Debian package, the image and Compose in virtual machines (sudo); DEB=FILE or PROGRAM=FILE, DEBIAN=13, TEST=name
	@DEB='$(DEB)' PROGRAM='$(PROGRAM)' DEBIAN='$(DEBIAN)' TEST='$(TEST)' scripts/linux.sh

prove-laptop: $(if $(PROGRAM),,release) $(if $(REMOTE),,remote) ## that program (REMOTE) behind nginx, without UDP: login, init, two clusters (of PROGRAM), --watch, attach (root)
	@QUORLA_TESTS_PROGRAM="$$(realpath $(or $(PROGRAM),$(quorla)))" \
	  scripts/python.sh laptop "$$(realpath $(or $(REMOTE),$(target)/remote/quorla))" $(LANGUAGES)

prove-agents: build ## deploys the agents of examples/ with quorla apply and uv, and uses them (3 minutes)
	@$(with_dev_program) QUORLA_TESTS_LONG=1 scripts/python.sh only tests/test_agents.py

prove-models: LLAMA = llama-server
prove-models: GGUF = .tools/llama/model.gguf
prove-models: build ## the packages of OpenAI and Anthropic for Python and Node against llama.cpp (LLAMA) with a small model, or with GGUF
	@command -v $(LLAMA) >/dev/null || { echo "install llama.cpp, for example from conda-forge, or name its server: make $@ LLAMA=PATH"; exit 1; }
	@scripts/typescript.sh build
	@$(call with_requirements,tests/llama,llama) && { [ -e $(GGUF) ] || .tools/llama/bin/python -B tests/llama/convert.py $(GGUF); }
	@.tools/llama/bin/python -B tests/llama/main.py $(target)/debug/quorla $(LLAMA) $(GGUF)

prove-traces: build ## one trace from Python through TypeScript to a model, across a kill of the leader, read back from MLflow's server
	@scripts/typescript.sh build && client/typescript/node_modules/.bin/tsc -p client/typescript/tests
	@$(call with_requirements,tests/traces,traces)
	@$(with_dev_program) .tools/traces/bin/python -B tests/traces/main.py

prove-gradio: build ## Gradio with two instances across an update, from its Python client and from Chromium (3 minutes)
	@$(call with_requirements,tests/gradio,gradio)
	@$(with_dev_program) .tools/gradio/bin/python -B tests/gradio/main.py

prove-life: build release ## a cluster grows, loses voters, moves and shrinks under RATE submits a second (root: it makes namespaces)
	@$(in_env) QUORLA_LIFE_RATE=$(RATE) $(with_release_program) cargo nextest run --workspace --ignore-default-filter --no-capture -E 'test(/^cluster::life/)'

prove-restore: build release ## JOBS jobs, all disks wiped, and the cluster restored from its backup
	@$(in_env) QUORLA_RESTORE_JOBS=$(JOBS) $(with_release_program) cargo nextest run --workspace --ignore-default-filter --no-capture -E 'test(/^cluster::backup::all_disks/)'

prove-upgrade: build release $(if $(QUORLA_TESTS_RELEASED),,released) ## a cluster of the newest release is upgraded, goes back, and finishes an upgrade, each under 10,000 jobs
	@$(in_env) QUORLA_TESTS_LONG=1 QUORLA_TESTS_RELEASED=$${QUORLA_TESTS_RELEASED:-$$(realpath $(target)/released)} $(with_release_program) \
	  cargo nextest run --workspace --profile long -j1 -E 'test(/^cluster::upgrade::a_/)'

prove-encryption: build release $(if $(QUORLA_TESTS_RELEASED),,released) ## a cluster of the newest release is upgraded, encrypted, rotated and restored under 10,000 jobs
	@$(in_env) QUORLA_TESTS_LONG=1 QUORLA_TESTS_RELEASED=$${QUORLA_TESTS_RELEASED:-$$(realpath $(target)/released)} $(with_release_program) \
	  cargo nextest run --workspace --profile long --no-capture -E 'test(/^cluster::upgrade::encrypted::/)'

prove-services: build release ## services under load: updates, drains, killed leaders, two minutes without a majority, 1,000 calls from zero
	@$(in_env) QUORLA_TESTS_LONG=1 $(with_release_program) cargo nextest run --workspace --profile long -j1 -E 'test(/^cluster::services::/)'

prove-rate: build release ## one token with 1,000 requests a minute, at three nodes and across a killed leader (3 minutes)
	@$(in_env) QUORLA_TESTS_LONG=1 $(with_release_program) cargo nextest run --workspace --profile long --no-capture -E 'test(/^cluster::gateway::/)'

prove-archive: build ## a year of jobs on a simulated clock, with leaders that die: each is archived once (several minutes)
	@$(in_env) QUORLA_TESTS_LONG=1 cargo nextest run --workspace --profile long --no-capture -E 'test(/^contract::archive::in_a_year/)'

prove-discovery: build ## a real Prometheus finds and scrapes the instances of a service
	@$(in_env) QUORLA_TESTS_EXPECT=prometheus cargo nextest run --workspace --ignore-default-filter -E 'test(/^cluster::services::prometheus/)'

prove-graph: JOBS = 1000
prove-graph: build release ## a random graph of JOBS jobs (1000), and the leader killed every 5 seconds
	@$(in_env) QUORLA_GRAPH_JOBS=$(JOBS) $(with_release_program) cargo nextest run --workspace --ignore-default-filter --no-capture -E 'test(/^cluster::graphs::no_job/)'
