# Everything a contributor runs. `make help` lists it; CI runs the same commands through .ci/run --all.

SHELL := bash
.SHELLFLAGS := -euo pipefail -c

# The commit of the last version, 0.19.0.
RELEASED := 9e0ea219

# The newest that conda-forge has ready. A newer one would be compiled in every run of CI.
CARGO_DENY_VERSION := 0.19.0

# The same chaos test every time; more of it by make chaos.
SHORT_CHAOS := CHAOS_SECONDS=10 CHAOS_SEED=1 CHAOS_FAULTS= CHAOS_MAX_FAULTS= cargo test -q --workspace --test chaos -- --test-threads=2

# The model, the simulations, the counts of rows in large databases, and the drills of the manual's restore.
LONG := runs:: limiter::simulation:: aged:: early_plans:: _costs:: restore_drill::

SHORT_REQUESTS := cargo bench --profile dev -p api --bench requests -- --check --mapped
SHORT_SUSTAINED := cargo bench --profile dev -p api --bench requests -- --check --sustained --webhook
SHORT_DESK := cargo bench --profile dev -p api --bench requests -- --check --desk --reservations
SHORT_MOVE := cargo bench --profile dev -p api --bench requests -- --check --move --reservations --database sqlite
SHORT_SPIKE := cargo bench --profile dev -p api --bench requests -- --check --rush --side-by-side
SHORT_INSTRUCTIONS := cargo bench --profile dev -p api --bench requests -- --check --instructions --database sqlite
SHORT_BACKLOG := cargo bench --profile dev -p api --bench backlog -- --leases 200 --expired 5000 --burst 20 --compare 600 --database-delay 0 --rounds 1 --sizes 50 --idle 1 --rate 10 --quiet 1

CARGO_MUTANTS_VERSION := 27.1.0
CARGO_DEB_VERSION := 3.8.0
JSON_SERVER_VERSION := 0.17.4
PATRONI_VERSION := 4.1.6
DJANGO := django==5.2.20 djangorestframework==3.18.4
FASTIFY := fastify@5.12.13 fastify-openapi-glue@4.13.0
DJANGO_FILTER := django-filter==26.2

.PHONY: accepted package test-package ha upgrade cells sbom help build test test-contract test-clients test-browser test-pretix test-indico lint lint-openapi openapi chaos bench backlog bench-short planted mutants cargo-deny deny advisories tools sql test-docs
.PHONY: lint-rustdoc check-macos release-checks test-all test-slow test-long test-containers bench-clients

help: ## list the targets
	@grep -E '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/^([a-z-]+):.*## (.*)/  make \1\t\2/' | expand -t 22

build: ## build every binary
	cargo build --workspace

test: ## run the quick tests, on SQLite; they need only Rust and a C compiler
	@.ci/total cargo test --workspace --no-fail-fast

test-all: test ## run `make test`, `make test-slow` and `make test-long`
	$(MAKE) test-slow
	$(MAKE) test-long

test-slow: tools ## run the tests with PostgreSQL, crashes, chaos and a browser (installs what is missing on Debian)
	cargo build --workspace --bins --tests
	.ci/with-postgres .ci/together \
		'.ci/test --tests --no-fail-fast -- --ignored $(addprefix --skip ,$(LONG)) && $(SHORT_CHAOS) && timeout --foreground 20m .ci/browser'

test-long: tools ## run the model checker, the simulations, the tests with large databases, and the restore drills
	cargo build --workspace --bins --tests
	.ci/test --tests --no-fail-fast -- --ignored $(LONG)

tools:
	@.ci/needs 'ls /usr/lib/postgresql/*/bin/initdb || command -v initdb' postgresql \
		-- 'ls /usr/sbin/pgbouncer || command -v pgbouncer' pgbouncer \
		-- 'ls /usr/sbin/nginx || command -v nginx' nginx-light \
		-- '{ ls /usr/sbin/haproxy || command -v haproxy; } && command -v socat' haproxy socat \
		-- 'promtool --version' prometheus \
		-- 'npm --version' nodejs npm \
		-- 'python3 -c "import ensurepip"' python3 python3-venv \
		-- 'command -v "$${CHROMIUM:-chromium-headless-shell}" || command -v chromium' chromium-headless-shell
	[ -e target/json-server/node_modules/.bin/json-server ] || npm install --silent --no-audit --no-fund --ignore-scripts --prefix target/json-server json-server@$(JSON_SERVER_VERSION)
	[ -e target/django/filter/django_filters ] || { python3 -m venv --clear target/django && \
		target/django/bin/pip install -q --disable-pip-version-check --no-compile $(DJANGO) && \
		target/django/bin/pip install -q --disable-pip-version-check --no-deps --target target/django/filter $(DJANGO_FILTER); }

test-pretix: build ## install pretix (600 MB), start it on loopback, and test mappings/pretix.toml against it
	.ci/with-postgres .ci/with-pretix cargo test --workspace --test it pretix:: -- --ignored --nocapture --test-threads=1

test-indico: build ## install Indico (needs Python 3.12), start it on loopback, and test mappings/indico.toml against it
	.ci/with-postgres .ci/with-indico cargo test --workspace --test it indico:: -- --ignored --nocapture --test-threads=1

test-docs: build tools ## run the commands, cron lines and proxy files of the pages, and test the alert rules
	.ci/links
	.ci/shell-blocks
	.ci/needs 'zsh --version' zsh -- 'openssl version' openssl
	.ci/readme README.md
	.ci/readme --zsh README.md
	.ci/readme --zsh README.ja.md
	.ci/readme docs/api/keys.md
	.ci/readme docs/connect/protocol.md
	.ci/readme docs/operate/jobs.md
	BOOKING_PROTOCOL=octo .ci/readme docs/connect/octo.md
	.ci/needs 'command -v sqlite3' sqlite3
	.ci/nginx
	.ci/haproxy
	.ci/needs '/usr/bin/python3 -c "import fastapi, uvicorn"' python3-fastapi python3-uvicorn
	bash -c 'source .ci/python && .ci/credentials && .ci/protocol && .ci/example-system'
	.ci/needs 'java -version' default-jre-headless
	bash -c 'source .ci/python && source .ci/node && \
		npm install --silent --no-audit --no-fund --ignore-scripts --prefix target/fastify $(FASTIFY) && .ci/generated-servers'
	.ci/with-postgres bash -c '.ci/readme docs/start/idempotency.md && .ci/readme docs/start/idempotency.ja.md'
	.ci/with-postgres .ci/recipes
	promtool check rules docs/monitoring/alerts.yaml
	promtool test rules docs/monitoring/alerts.test.yaml

test-contract: ## run schemathesis against the server, on SQLite and on PostgreSQL (SECONDS_EACH=600 for longer)
	.ci/contract

test-clients: build ## run the clients' tests: helpers, generated SDKs, docs/start/try-it.md (KILLS=50 for longer)
	.ci/clients

test-browser: build ## try Swagger UI and the TypeScript helper in Chromium (SCREENSHOTS=docs/images keeps pictures)
	.ci/browser

lint: deny lint-rustdoc ## check formatting, lints, licences, sources and the quotes of .ci/planted.toml
	cargo fmt --all --check
	.ci/plant --check
	cargo clippy --workspace --all-targets -- -D warnings
	.ci/lint-scripts

lint-rustdoc: ## check the names and links in doc comments, also of private items
	RUSTDOCFLAGS="-D warnings -A rustdoc::private_intra_doc_links" cargo doc --locked --keep-going --workspace --no-deps --document-private-items

lint-openapi: ## check openapi.yaml with two validators and a linter (needs Python and Node.js)
	.ci/lint-openapi

openapi: ## regenerate openapi.yaml from the code
	cargo run -q -p api -- openapi > openapi.yaml.new
	mv openapi.yaml.new openapi.yaml

sql: ## regenerate entity/tests/sql: the schema and the final text of the statements, for each database
	UPDATE_EXPECT=1 .ci/test -q --lib --test it -- sql_snapshots the_stored_schema

# In /var/tmp, because /tmp is memory on some systems: a commit there would cost nothing. The cases of a traffic spike have many pools side by side.
bench: ## measure requests, on SQLite and on PostgreSQL (BENCH="--workload fresh --connections 16", BENCH=--sustained, BENCH=--rush, BENCH=--help, FSYNC=off)
	$(if $(filter --desk --move,$(BENCH)),cargo build --release -p jobs --bin reservation-ctl)
	TMPDIR=$${TMPDIR:-/var/tmp} POSTGRES_FSYNC=$(or $(FSYNC),on) POSTGRES_OPTIONS="-c max_connections=600 $(POSTGRES_OPTIONS)" \
		.ci/with-postgres cargo bench -p api --bench requests -- $(BENCH)

backlog: ## clear stale leases, expired keys and a burst after a quiet week, compare a list, and measure the use of the disk (BACKLOG="--expired 2000000 --database-delay 5")
	cargo build --release -p api -p jobs
	TMPDIR=$${TMPDIR:-/var/tmp} POSTGRES_FSYNC=$(or $(FSYNC),on) .ci/with-postgres cargo bench -p api --bench backlog -- $(BACKLOG)

bench-clients: ## compare one `ensure` through each library with a bare HTTP client (BENCH="--only rust --calls 2000")
	cargo build --release -p api --bin api
	cd clients/rust && cargo build --release --locked --no-default-features --example time_ensure
	source .ci/python && source .ci/node && typescript_helper && TMPDIR=$${TMPDIR:-/var/tmp} python clients/cases/bench.py $(BENCH)

# The times mean nothing: it shows that the benchmarks still run, and that each request gets the status it should. Instructions do mean something.
bench-short: build ## run both benchmarks for seconds and unoptimised, and count the instructions of a replay
	.ci/needs "valgrind --version" valgrind
	.ci/with-postgres bash -c '$(SHORT_REQUESTS) && $(SHORT_SUSTAINED) && $(SHORT_DESK) && $(SHORT_MOVE) && $(SHORT_SPIKE) && $(SHORT_BACKLOG) && $(SHORT_INSTRUCTIONS)'

chaos: build ## break everything at random and compare (SECONDS=60 MAX_FAULTS=1000 SEED=7 DB=sqlite FAULTS=kill,pause PROGRAMS=../old/target/debug)
	CHAOS_SECONDS=$(or $(SECONDS),$(if $(MAX_FAULTS),600,60)) CHAOS_MAX_FAULTS=$(MAX_FAULTS) CHAOS_SEED=$(SEED) CHAOS_FAULTS=$(FAULTS) \
		TEST_PROGRAMS=$(abspath $(PROGRAMS)) $(if $(filter sqlite,$(DB)),,.ci/with-postgres) cargo test -q -p api --test chaos -- --nocapture --test-threads=1 $(DB)

accepted: build ## 1,000 requests with 202 through a deploy, a crash and six outages (fifteen minutes; needs PostgreSQL's server programs)
	cargo test -q --workspace --test chaos accepted -- --ignored --nocapture

package: ## build the Debian package (needs cargo-deb; it is installed)
	cargo deb --version 2>/dev/null | grep -qx 'cargo-deb $(CARGO_DEB_VERSION)' || \
		CARGO_PROFILE_DEV_DEBUG=0 cargo install --locked --debug --force cargo-deb --version $(CARGO_DEB_VERSION)
	cargo build --release --locked --workspace
	rm -rf target/manual
	target/release/api --write-manual target/manual
	target/release/jobs --write-manual target/manual
	target/release/migration --write-manual target/manual
	target/release/reservation-ctl --write-manual target/manual
	.ci/links --copy-to target/manual/doc
	cargo deb -p api --no-build --no-strip

test-package: package ## install the package on a server in a container, and follow the manual there (needs root on Debian)
	.ci/package

test-containers: ## build the image, and count bookings through stops, kills and restores (needs Docker with Compose, and Python)
	.ci/containers

# Debian 12 has Patroni 3.0.2, whose frozen primary can take the leader lock back.
# Patroni runs as the user postgres, who may be unable to read a Python in a home folder.
ha: export PATH := $(CURDIR)/target/patroni/bin:$(PATH)
ha: build ## break a cluster of PostgreSQL, Patroni, HAProxy and PgBouncer on this machine, for 15 minutes (FAULTS="primary killed")
	.ci/needs "command -v etcd && command -v /usr/sbin/haproxy && command -v /usr/sbin/pgbouncer" etcd-server haproxy pgbouncer postgresql \
		-- '/usr/bin/python3 -c "import ensurepip"' python3 python3-venv
	/usr/bin/python3 -m venv target/patroni
	target/patroni/bin/pip install -q --disable-pip-version-check --use-pep517 'patroni[etcd3,psycopg2-binary]==$(PATRONI_VERSION)'
	.ci/ha

upgrade: build ## upgrade from the last version to this one under load, go back, and upgrade again (FROM=COMMIT)
	.ci/needs "command -v /usr/sbin/haproxy" haproxy
	FROM=$(or $(FROM),$(RELEASED)) .ci/with-postgres .ci/upgrade

cells: build ## move an account from one deployment to another while its callers book and the router restarts
	.ci/needs "command -v /usr/sbin/haproxy && command -v socat" haproxy socat
	.ci/with-postgres .ci/cells

sbom: ## write target/sbom.json: all dependencies in the CycloneDX format
	cargo cyclonedx --version >/dev/null 2>&1 || CARGO_PROFILE_DEV_DEBUG=0 cargo install --locked --debug cargo-cyclonedx --version 0.5.10
	cargo cyclonedx --format json --manifest-path api/Cargo.toml --override-filename sbom
	mv api/sbom.json target/sbom.json
	rm -f entity/sbom.json jobs/sbom.json jobs/model/sbom.json migration/sbom.json migration/program/sbom.json

planted: tools ## remove single guards in a copy, and see that a test notices each: docs/develop/testing.md (SINCE=COMMIT or FILES="PATH...")
	.ci/with-postgres .ci/plant $(if $(SINCE),--since $(SINCE)) $(if $(FILES),--file $(FILES))

# The parts run one after the other, also under -j. Make goes on after a part has failed, and names it.
release-checks: ## run the slow checks that need no container, before a release: CONTRIBUTING.md
	$(MAKE) -j1 --keep-going upgrade accepted test-pretix test-indico planted SINCE=$(RELEASED)

check-macos: ## run `cargo check` for macOS, before a release (needs rustup or micromamba; installs Zig)
	.ci/macos

mutants: ## run cargo-mutants over what decides about keys, for an hour or two (MUTANTS="jobs --re src/engine/settle/policy.rs")
	@cargo mutants --version 2>/dev/null | grep -qx 'cargo-mutants $(CARGO_MUTANTS_VERSION)' || \
		CARGO_PROFILE_DEV_DEBUG=0 cargo install --locked --debug --force cargo-mutants --version $(CARGO_MUTANTS_VERSION)
	.ci/with-postgres .ci/mutants $(MUTANTS)

# conda-forge has it ready. Otherwise it is compiled unoptimised, in a third of the time: it runs for a second.
cargo-deny deny advisories: export PATH := $(CURDIR)/target/deny/bin:$(PATH)
cargo-deny:
	@cargo-deny --version 2>/dev/null | grep -qx 'cargo-deny $(CARGO_DENY_VERSION)' || \
		{ command -v micromamba >/dev/null && micromamba create -q -y -p '$(CURDIR)/target/deny' -c conda-forge cargo-deny=$(CARGO_DENY_VERSION); } || \
		env -u RUSTFLAGS -u RUSTC_WORKSPACE_WRAPPER CARGO_PROFILE_DEV_DEBUG=0 cargo install --locked --debug --force --root target/deny cargo-deny --version $(CARGO_DENY_VERSION)

deny: cargo-deny
	cargo-deny check bans licenses sources

advisories: cargo-deny ## check the dependencies against the RustSec database (needs the internet)
	cargo-deny check advisories
	cargo-deny --manifest-path clients/rust/Cargo.toml check --config deny.toml advisories
