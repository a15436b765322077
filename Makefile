# Builds, tests and packages kvorum. Targets install their npm dependencies first.
#
# Start here:
#   make                     compile to build/ and package the binary target/kvorum
#   make run                 build the binary, and run a cluster (CONF=nodes.conf, DATA=data);
#                            TLS=1 generates certificates and enables TLS
#   make test                run the quick suite; T=test/quick/rpc selects tests, and UPDATE=1
#                            regenerates the expected output of text scripts
#   make lint                lint all code and type-check the source
#
# Develop:
#   make fmt                 format all code
#   make docs                regenerate the reference pages in docs/reference/ from the code
#   make screenshots         regenerate the screenshots in the docs
#   make lab                 build the Raft lab as a static site in LAB_DIR=target/lab
#   make clean               remove the build output
#   make help                print this list
#
# Test further:
#   make test-all            run the quick suite, all slow suites and make test-extended
#   make test-slow           run all slow suites; make test-NAME runs one of: integration,
#                            cluster, exhaustive, mutations, system, etcd, kubernetes, browser,
#                            docs, packaging, upgrade, lifecycle, backup, helm, migration
#   make test-part-gate      run the slow tests of one part of .ci/run
#   make cover               run the tests and report coverage per file
#
# Inject faults:
#   make sim                 run the simulator; SEEDS=1000 sets the number of seeds, SEED=123
#                            replays one, MUTATIONS=1 lists the seeds that catch deliberate faults,
#                            RECOVERY=1 combines losses of data, restores and forces
#                            QUOTAS=1 checks prefix quotas against a model
#                            COPY=1 checks the read-only copy of a migration
#                            ORDER=1 provokes the reordering of a client's writes
#                            ZONES=1 checks leader priorities and the loss of a zone
#   make chaos               inject faults into real nodes for MINUTES=5; SEED=n repeats a plan,
#                            COMBINED=1 overlaps directory faults on five members,
#                            ROUND_TRIP_MS=20 delays the links between members
#   make fuzz                fuzz every decoder; CASES=10000000 sets the number of cases
#   make hostile             measure a client's throughput during a flood of hostile connections
#
# Measure:
#   make bench               benchmark kvorum and the installed etcd, or ETCD=path,path;
#                            BENCH=--help lists the options
#   make sizing              soak a size of the sizing guide in cgroups; SIZING=--size=small
#   make soak                check that the client library's heap stays flat over 100,000 cycles
#
# Install and package:
#   make install             install to $(DESTDIR)$(PREFIX) and $(DESTDIR)/etc/kvorum
#   make uninstall           remove the installed files, except configuration, logs and data
#   make deb                 build a Debian package in target/
#   make client              pack the client library as target/kvorum-client-VERSION.tgz
#   make tarballs            pack both npm packages in DIST_DIR
#   make dist                build binaries, debs, SBOMs and checksums for Linux x64 and arm64 in
#                            DIST_DIR=target/dist, and smoke-test arm64 under QEMU
#   make image               build the OCI image for both architectures in IMAGE_DIR=target/image,
#                            and kubeadm's etcd image in target/image-kubeadm;
#                            with FAST=1, deb, dist and image omit compression, arm64's code
#                            cache and the smoke test's cluster
#
# Release:
#   make check-runtime       fail if the pinned Node.js is not the newest of its line
#   make release-notes       write the release's section of the changelog to DIST_DIR/NOTES.md
#   make release             build all files of a release in DIST_DIR; TAG=v1.2.3 checks the tag

PREFIX ?= /usr/local
DESTDIR ?=
BINARY ?= target/kvorum
FAST ?=
ARM64_BINARY ?= target/kvorum-arm64$(if $(FAST),-fast)
DEB_DIR ?= target
DIST_DIR ?= target/dist
IMAGE_DIR ?= target/image
CHANGELOG ?= CHANGELOG.md
LAB_DIR ?= target/lab
CONF ?= nodes.conf
DATA ?= data
TLS ?=
T ?=
UPDATE ?=
ETCD ?=
BENCH ?=
SIZING ?=

host_path := $(PATH)
export PATH := $(CURDIR)/node_modules/.bin:$(PATH)
export UPDATE
SHELL := /bin/bash

# A folder stands for the tests in it.
tests = $(if $(T),'$(if $(wildcard $(T)/.),$(T)/**/*.test.ts,$(T))')

deps := node_modules/.kvorum-installed
sources := $(shell find src include -name '*.ts' -not -path 'src/sim/*' 2>/dev/null)
pages := build/ui.js build/lab.js
laboratory := $(sources) $(shell find src/ui src/sim scripts -type f 2>/dev/null)

.PHONY: all build prepare run test test-all cover sim chaos fuzz hostile bench lab docs screenshots
.PHONY: client sizing soak unlink-global lint fmt install uninstall deb dist image clean help
.PHONY: check-runtime release-notes tarballs release
.DELETE_ON_ERROR:

all: target/kvorum

# Install scripts are off, because npm would run `make prepare` from within this recipe. The pinned
# node is the only package that needs its script. `tap build` applies .taprc's choice of plugins.
#
# npm sets _PACOTE_NO_PREPARE_ in its temporary clone of a git URL, which is only compiled. There,
# `npm uninstall --no-save` installs the locked versions of all packages except those named.
unused_by_build := @arethetypeswrong/cli @biomejs/biome \
	@seriousme/openapi-schema-validator @yao-pkg/pkg etcd3 immer playwright-core protobufjs publint tap zod
NPM_CI = npm $(if $(_PACOTE_NO_PREPARE_),uninstall --no-save $(unused_by_build),ci) \
	--ignore-scripts --include=dev --global=false --prefix='$(CURDIR)'
$(deps): package-lock.json .taprc
	PATH='$(host_path)' $(NPM_CI)
	test -e node_modules/.bin/node || (cd node_modules/node \
	  && PATH='$(host_path)' node installArchSpecificPackage.js \
	  && ln -sf ../node/bin/node ../.bin/node)
	$(if $(_PACOTE_NO_PREPARE_),,tap build)
	touch $@

# npm runs this after it has installed the dependencies, before it packs the package, and when it
# installs the package from a git URL.
prepare: NPM_CI := npm ls --global=false --include=dev --prefix='$(CURDIR)' >/dev/null 2>&1 || PATH='$(host_path)' $(NPM_CI)
prepare: unlink-global build
	@PATH='$(host_path)' scripts/repair-global-install.sh install

unlink-global:
	@scripts/repair-global-install.sh unlink

build: build/.libraries $(pages)
build/.compiled: $(deps) tsconfig.json tsconfig.build.json package.json $(sources)
	tsc -p tsconfig.build.json $(if $(_PACOTE_NO_PREPARE_),--noCheck)
	touch $@

# The CommonJS entry points, and the package kvorum-client.
build/.libraries: build/.compiled scripts/library-builds.ts scripts/client-guides.ts \
		$(wildcard docs/develop/*.md)
	node scripts/library-builds.ts
	touch $@

client: build/.libraries
	mkdir -p target
	PATH='$(host_path)' npm pack ./build/kvorum-client --pack-destination target

# The pages at /ui/.
build/ui.js: $(deps) scripts/ui.ts scripts/bundled-packages.ts $(shell find src/ui -type f) \
		include/dashboard.ts src/etcd/protobuf/wire.ts
	node scripts/ui.ts

# The laboratory at /ui/lab/: a page, and the simulator with the production code.
build/lab.js: $(deps) $(laboratory)
	node scripts/lab.ts

lab: $(deps)
	node scripts/lab.ts '$(LAB_DIR)'

packaged := build/.compiled $(pages) $(wildcard scripts/package/*.ts)
target/kvorum: $(packaged)
	node scripts/package/main.ts $@

$(ARM64_BINARY): $(packaged)
	node scripts/package/main.ts --arch=arm64 $(if $(FAST),--no-code-cache) '$@'

# The binary is the client for the second terminal.
run: target/kvorum
	node src/main.ts dev --conf '$(CONF)' --data-dir '$(DATA)' $(if $(TLS),--tls)

# With the compile cache, each source file is stripped of its types and compiled only once.
run_tests := NODE_COMPILE_CACHE='$(CURDIR)/build/compile-cache' node test/programs/run-tests.ts

test: $(deps) $(pages)
	@$(run_tests) $(if $(T),'$(T)')

test-all: target/kvorum build/.libraries
	@TEST_BINARY='$(CURDIR)/$<' $(run_tests) quick slow extended

test-packaging test-helm test-kubernetes test-extended test-slow: test-%: target/kvorum build/.libraries
	@TEST_BINARY='$(CURDIR)/$<' $(run_tests) $*

test-part-%: target/kvorum build/.libraries
	@TEST_BINARY='$(CURDIR)/$<' $(run_tests) part-$*

test-%: $(deps) $(pages)
	@$(run_tests) $*

cover: $(deps) $(pages)
	tap --no-disable-coverage --coverage-report=text $(tests)

# test/support/runner/suites.ts explains the flags.
sim: $(deps)
	node --external-memory-accounted-in-global-limit --initial-old-space-size=256 test/programs/sim.ts

chaos: target/kvorum
	node test/programs/chaos.ts

hostile: target/kvorum
	node test/programs/hostile.ts

soak: $(deps)
	node --expose-gc test/programs/soak.ts

fuzz: $(deps)
	node test/programs/fuzz.ts

bench: target/kvorum
	node test/programs/bench/main.ts --binary=target/kvorum $(if $(ETCD),--etcd='$(ETCD)') $(BENCH)

sizing: target/kvorum
	node test/programs/bench/sizing.ts $(SIZING)

docs: $(deps) $(pages)
	node scripts/docs/main.ts

screenshots: $(deps) $(pages)
	node test/programs/screenshots.ts

lint: $(deps)
	biome check --error-on-warnings .
	tsc -p tsconfig.source.json
	tsc -p tsconfig.ui.json

fmt: $(deps)
	biome check --write .

install: $(BINARY)
	install -D -m 755 $(BINARY) '$(DESTDIR)$(PREFIX)/bin/kvorum'
	packaging/install.sh '$(BINARY)' '$(DESTDIR)' '$(PREFIX)'

uninstall:
	packaging/uninstall.sh '$(DESTDIR)' '$(PREFIX)'

# Compression takes 10 s at this level.
deb_flags = $(if $(FAST),-Znone,-Zxz -z1)
deb: $(BINARY)
	packaging/deb/build.sh '$<' "$$(dpkg --print-architecture)" '$<' '$(DEB_DIR)' $(deb_flags)

version = $(shell node -p 'require("./package.json").version')
write_checksums = cd '$(DIST_DIR)' && sha256sum kvorum*[-_]$(version)[-_.]* >SHA256SUMS
dist: release = $(DIST_DIR)/kvorum-$(version)-linux
dist: $(BINARY) $(ARM64_BINARY)
	@test "$$(uname -m)" = x86_64 || { echo 'make dist needs a Linux x64 host' >&2; exit 1; }
	node scripts/smoke.ts $(if $(FAST),--single-node) '$(ARM64_BINARY)'
	install -D -m 755 '$(BINARY)' '$(release)-x64'
	install -m 644 '$(BINARY).cdx.json' '$(release)-x64.cdx.json'
	install -m 755 '$(ARM64_BINARY)' '$(release)-arm64'
	install -m 644 '$(ARM64_BINARY).cdx.json' '$(release)-arm64.cdx.json'
	install -m 644 '$(BINARY).notices.txt' '$(release).notices.txt'
	packaging/deb/build.sh '$(BINARY)' amd64 '$(BINARY)' '$(DIST_DIR)' $(deb_flags)
	packaging/deb/build.sh '$(ARM64_BINARY)' arm64 '$(BINARY)' '$(DIST_DIR)' $(deb_flags)
	$(write_checksums)

image: $(BINARY) $(ARM64_BINARY)
	@test "$$(uname -m)" = x86_64 || { echo 'make image needs a Linux x64 host' >&2; exit 1; }
	node scripts/image.ts $(if $(FAST),--fast) --kubeadm '$(IMAGE_DIR)' '$(BINARY)' '$(ARM64_BINARY)'

check-runtime: $(deps)
	node scripts/check-runtime.ts

# The shell expands TAG, so that no part of a tag's name can run as a command.
release-notes: $(deps)
	mkdir -p '$(DIST_DIR)'
	node scripts/release-notes.ts '$(CHANGELOG)' $${TAG:+"$$TAG"} >'$(DIST_DIR)/NOTES.md'

tarballs: build
	mkdir -p '$(DIST_DIR)'
	PATH='$(host_path)' npm pack . ./build/kvorum-client --loglevel=warn --pack-destination '$(DIST_DIR)'

# Helm gives the chart the same file name as npm gives its package.
release: check-runtime release-notes dist image tarballs
	helm package packaging/helm/kvorum --destination build
	mv build/kvorum-$(version).tgz '$(DIST_DIR)/kvorum-$(version)-chart.tgz'
	tar -cf '$(DIST_DIR)/kvorum-$(version)-image.tar' -C '$(IMAGE_DIR)' .
	tar -cf '$(DIST_DIR)/kvorum-$(version)-image-kubeadm.tar' -C '$(IMAGE_DIR)-kubeadm' .
	$(write_checksums)

clean:
	rm -rf build target .tap

# Prints the comment at the top of this file, from its third line on.
help:
	@sed -n '3,/^$$/s/^# \{0,1\}//p' Makefile
