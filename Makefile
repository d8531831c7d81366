# `make` lists the daily targets, and `make help-all` lists the others too. test/plan has the steps of the tests.

SHELL  := /bin/bash
GO     ?= go
BIN    := bin
# A build with this profile is faster, but shares no build cache with the tests.
PROFILE := cmd/holdfast/cpu.pgo

# Fewer collections in the compiler and the linker save CPU time. The tests keep the default GOGC.
TEST   = $(GO) test -vet=off -timeout 40m '-toolexec=env GOGC=400' $(TEST_FLAGS)
# By default the race detector maps the shadow memory of each large allocation again, which costs a page fault per page.
TEST_RACE = GORACE='atexit_sleep_ms=0 clear_shadow_mmap_threshold=1073741824' $(TEST) -race

# Parameters, given as `make torture FOR=1m`. Declare each with ?=, so that make test-long keeps it from the checks.
TEST_FLAGS ?=
STEPS      ?=
FOR        ?= 10m
TORTURE_ARGS ?=
ARGS       ?=
COVERAGE_ARGS ?=
MUTANTS_ARGS ?=
PACKAGING_ARGS ?=
MIX        ?=
LOCAL_ARGS ?=
SEEDS      ?= 1..5000
FUZZTIME   ?= 10s
REQUESTS   ?= 100000
SEED       ?= 1
TLS        ?=
CLIENTS    ?= required
BENCH_ARGS ?=
CONFORMANCE ?=
ROWS       ?= quick
FIGURES    ?=
CHECKS     ?=
AGAIN      ?=
CASES      ?=
DEPTH      ?=
BASE       ?=
# bench/peers only pins tools, and vet fails in a module without packages.
MODULES    ?= $(filter-out ./bench/peers,$(patsubst %/go.mod,%,$(shell find . -name go.mod -not -path '*/testdata/*' -not -path '*/node_modules/*' -not -path './bin/*' | sort)))
PLATFORMS  ?= linux/amd64 linux/arm64 linux/arm darwin/amd64 darwin/arm64 windows/amd64

.DEFAULT_GOAL := help
# No target is a file.
.PHONY: $(shell grep -ho '^[a-z][a-z0-9-]*:' $(MAKEFILE_LIST) | tr -d :)

DAILY = build run local install clean test-quick test check test-full test-list lint reference

help:
	@for target in $(DAILY); do \
	  awk -F ':.*## ' -v target=$$target '$$1 == target {printf "  make %-11s %s\n", $$1, $$2}' $(MAKEFILE_LIST); \
	done
	@printf '\nmake help-all also lists the targets for packages, long checks, simulation, compatibility and benchmarks.\n'

help-all:
	@awk -F ':.*## ' '/^##@/ {print "\n" substr($$0, 5)} /^[a-z0-9-]+:.*## / {printf "  make %-17s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

##@ Build and run

build: ## build bin/holdfast
	@mkdir -p $(BIN)
	@[ -e $(BIN)/holdfast ] || echo 'The first build downloads and compiles the dependencies, which takes minutes. Later builds take seconds.'
	$(GO) build -o $(BIN)/holdfast ./cmd/holdfast

build-optimized: ## build bin/holdfast with profile-guided optimization, as make install and make package do
	@mkdir -p $(BIN)
	$(GO) build -pgo=$(PROFILE) -o $(BIN)/holdfast ./cmd/holdfast

run: build ## start one member on 127.0.0.1:2379, with data in default.etcd
	@$(BIN)/holdfast

local: build ## start three members on this machine and print their addresses
	$(BIN)/holdfast local --nodes 3 $(LOCAL_ARGS)

install: ## install holdfast with go install
	$(GO) install -pgo=$(PROFILE) ./cmd/holdfast

package: ## build archives for PLATFORMS, .deb and .rpm, checksums and an SBOM from the last commit, in bin/packages
	@mkdir -p $(BIN)
	$(GO) build -C internal/packaging -o ../../$(BIN)/packaging .
	$(BIN)/packaging -platforms '$(PLATFORMS)' -out $(BIN)/packages

etcd-tools: ## build etcd, etcdctl, etcdutl and benchmark 3.7.5 into bin/
	@mkdir -p $(BIN)
	$(GO) build -C bench/peers -ldflags=-w -o ../../$(BIN)/etcd go.etcd.io/etcd/server/v3
	$(GO) build -C bench/peers -ldflags=-w -o ../../$(BIN)/etcdctl go.etcd.io/etcd/etcdctl/v3
	$(GO) build -C bench/peers -ldflags=-w -o ../../$(BIN)/etcdutl go.etcd.io/etcd/etcdutl/v3
	$(GO) build -C bench/peers -ldflags=-w -o ../../$(BIN)/benchmark go.etcd.io/etcd/v3/tools/benchmark

explore-site: ## build the explorer as a static site and as one file: bin/explore, bin/explore.html
	$(GO) run ./course/internal/explore/site -out $(BIN)/explore

manual: explore-site ## build the manual as a site with search and the explorer: bin/manual/index.html (needs Python 3.15 and npm)
	$(GO) run -C internal/packaging ./site -checkout '$(CURDIR)' -bin '$(abspath $(BIN))'

clean: ## remove bin/
	rm -rf $(BIN)

##@ Test

# The program in test/plan runs the steps of a target. Its commands use these five variables.
quoted   = '$(subst ','\'',$(1))'
PLAN     = $(BIN)/test-plan $(foreach name,GO MAKE BIN TEST TEST_RACE,-define $(name)=$(call quoted,$($(name))))
RUN_PLAN = $(PLAN) -only $(call quoted,$(STEPS))

# The program runs on this machine, even if the tests are built for another platform.
build-plan:
	@GOOS= GOARCH= $(GO) build -buildvcs=false -o $(BIN)/test-plan ./test/plan

test-quick: build-plan ## the part of make test that needs no server process
	@$(RUN_PLAN) $@

test: build-plan ## the engine's unit tests, scenarios, some seeds and a real cluster
	@$(RUN_PLAN) $@

check: build-plan ## make lint and make test, then the server and the commands with the race detector
	@$(RUN_PLAN) $@

test-full: ## every package's tests, the race detector, and samples of the long checks; STEPS=e2e,suites selects
	@.ci/step test-full $(MAKE) test-steps

test-steps: build-plan
	@$(RUN_PLAN) test-full

test-list: build-plan ## list the steps of make test-full; STEPS=units prints that step's command
	@$(RUN_PLAN) -list test-full

test-packages: build-plan
	@$(PLAN) -packages test-full

# Parts of make test-full.
PARTS = $(addprefix test-,rest servers background commands others race simulator modules applications failures sick-members scripts)
.PHONY: $(PARTS)
$(PARTS): build-plan
	@$(RUN_PLAN) $@

# go run would not pass a signal on to the program.
test-long: ## the long checks, the oldest pass first, FOR=1h (resumes); CHECKS=sim,torture selects; AGAIN=1 repeats current ones; FOR=0 lists
	@$(GO) build -o $(BIN)/test-long ./test/long
	@$(BIN)/test-long -for '$(if $(filter file,$(origin FOR)),1h,$(FOR))' -only '$(CHECKS)' $(if $(filter-out 0,$(AGAIN)),-again)

lint: lint-sources ## gofmt, vet and staticcheck in every module (MODULES=. for the main one), and the order of layers
	$(GO) test -vet=off -count=1 ./test/lint/...

lint-format:
	@out=$$(gofmt -l .) || exit; if [ -n "$$out" ]; then echo "gofmt needed:"; echo "$$out"; exit 1; fi

lint-sources: lint-format
	@set -e; staticcheck=$$($(GO) tool -modfile=internal/tools/go.mod -n staticcheck); for module in $(MODULES); do \
	  echo "vet and staticcheck: $$module"; (cd $$module && $(GO) vet ./... && $$staticcheck ./...); \
	done

test-grpc-go: build-plan ## the server's tests of RPC behavior with --rpc-server=grpc-go (part of make test-full)
	@$(RUN_PLAN) $@

# This build shares no cache with the others, so it is not optimized. The probe fails on a host that can't run the build.
GO_386    = GOARCH=386 CGO_ENABLED=0
FLAGS_386 = '-gcflags=all=-N -l -dwarf=false'
AGED      = $(sort $(dir $(shell grep -rl --include='*_test.go' '^func TestAged' ./raft ./mvcc ./wal ./snapshot ./transport ./member ./server)))

test-32-bit: ## the tests that start with old clocks and counters, in a 32-bit build (part of make test-full)
	@if $(GO_386) $(GO) run $(FLAGS_386) test/platforms/testdata/empty.go; then \
	  $(GO_386) $(TEST) $(FLAGS_386) -run '^TestAged' $(AGED); \
	else echo "test-32-bit: skipped, because this host can't run 32-bit x86 programs"; fi

test-browser: ## the explorer, the console and the manual's site in Chromium, and eslint and tsc on their scripts (needs Node and Python)
	npm --prefix test/browser ci
	npm --prefix test/browser run check
	$(GO) test -C test/browser -count=1 -timeout 40m .

# Beside the other packages on two cores, ./sim alone takes more than an hour.
race: ## every test with the race detector, including the simulator (slow)
	$(TEST_RACE) -timeout 2h ./...

# Minimizing new inputs would take most of so short a time.
fuzz-short: ## every fuzz target for FUZZTIME=10s
	@set -e -o pipefail; for pkg in $$(grep -rl --include='*_test.go' '^func Fuzz' . | xargs -n 1 dirname | sort -u); do \
	  targets=$$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz'); for target in $$targets; do \
	    echo "$$pkg $$target"; $(GO) test -run '^$$' -fuzz "^$$target$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 5x $$pkg; \
	  done; done

auth-fuzz: ## a million random requests under random permissions (minutes)
	$(GO) test -count=1 -timeout 0 -v ./server/api -run TestNoLeak -auth-pairs 1000000 -auth-seed $$(date +%s)

examples: ## the example programs and the manual's commands in all languages (needs Maven, Node, Python, jq)
	$(GO) test -p 1 -count=1 -timeout 30m -v ./test/examples ./test/docs -languages go,curl,python,node,java

scripts: ## the released manual's commands in pipes, loops, terminals and so on, compared with the last release (needs Linux); ARGS='-run watch -v'
	$(GO) run ./test/trials $@ $(ARGS)

typecheck: ## type-check all packages for Windows, 32-bit ARM and macOS (seconds)
	$(GO) run ./test/typecheck windows/amd64 linux/arm darwin/arm64

platforms: ## build for PLATFORMS, and run under Wine and qemu-user (needs linux/amd64)
	$(GO) test -vet=off -count=1 -timeout 0 -v ./test/platforms -platforms '$(filter-out linux/amd64,$(PLATFORMS))'

deploy-check: package ## test the packages and deploy/ with systemd, Prometheus and Kubernetes types (needs root and Debian; creates a cgroup; slow)
	$(BIN)/packaging -platforms '$(PLATFORMS)' -out $(BIN)/packages-again >/dev/null
	diff -r $(BIN)/packages $(BIN)/packages-again
	rm -r $(BIN)/packages-again
	$(GO) test -C internal/packaging -count=1 -v $(PACKAGING_ARGS) . -packages ../../$(BIN)/packages
	$(GO) test -C test/deploy -count=1 -v -timeout 60m .

##@ Simulation and fault injection

sim: build ## simulate SEEDS=1..5000, with random faults and with faults by site
	$(BIN)/holdfast sim --seeds $(SEEDS)
	$(BIN)/holdfast sim --seeds $(SEEDS) --faults sites

sim-coverage: ## replay the simulators' corpus, and report the engine's block coverage; COVERAGE_ARGS=-v lists the rest
	$(GO) run ./sim/internal/coverage $(COVERAGE_ARGS)

same-behavior: ## compare simulated runs between BASE=COMMIT and the working tree, and print the first difference
	@$(GO) run ./sim/internal/samebehavior '$(BASE)'

sim-operators: build ## simulate every sequence of up to DEPTH=3 operator actions, then random sequences for SEEDS
	$(BIN)/holdfast sim operators --depth $(or $(DEPTH),3)
	$(BIN)/holdfast sim operators --seeds $(SEEDS)
	$(BIN)/holdfast sim operators --reverts --seeds $(SEEDS)

sim-networks: build ## simulate every graph of who can dial whom among three and five members, then random changes for SEEDS
	$(BIN)/holdfast sim operators --networks
	$(BIN)/holdfast sim operators --networks --members 5
	$(BIN)/holdfast sim operators --networks --seeds $(SEEDS)

admission: ## simulate CASES=100 drawn loads from SEED=1, with and without admission
	GOMEMLIMIT=$${GOMEMLIMIT:-14GiB} $(TEST) -timeout 0 ./sim/internal/timed -v -run TestAdmissionDoesNoHarm -seed $(SEED) -seeds $(or $(CASES),100) | \
	  grep -Ev '^=== |--- PASS'; exit $${PIPESTATUS[0]}

experiments: ## regenerate the plots and tables of docs/lab/experiments.md
	$(GO) run ./bench/figures -again -only experiments,split-votes,quorums

mutants: ## mutation testing: check that the simulator detects each written bug (needs a clean commit; resumes)
	$(GO) run ./sim/mutants; code=$$?; $(GO) run ./sim/mutants -readme && exit $$code

mutants-generated: ## mutation testing with mechanical bugs: guards, syncs and disk errors (resumes); MUTANTS_ARGS='-estimate 2' draws other kinds
	$(GO) run ./sim/mutants/generated $(MUTANTS_ARGS)

labs: ## grade the production code, the empty workspace and wrong solutions in every lab; try sim --bug (minutes)
	$(GO) test -vet=off -count=1 -timeout 0 -v ./course/internal/lab -labs
	$(GO) test -vet=off -count=1 -timeout 0 -v -run LSM ./course/internal/lab/store -labs
	$(GO) test -vet=off -count=1 -timeout 0 -v -run TestSimBugOutsideCheckout ./sim/simcmd -labs
	$(GO) test -vet=off -count=1 -timeout 0 -v -run 'TestRaftLabEndToEnd|TestServiceInGo|TestStoreInGo' ./course -labs

crash-engines: ## power cuts for eight public engines and package wal, with their known failures (minutes)
	$(GO) test -C course/crashtest/engines -count=1 -timeout 0 -v ./...
	$(GO) test -C course/crashtest/engines -count=1 -timeout 0 -v -modfile=before-fix.mod ./leveldb -before-fix

protocols: ## try sim init and --protocol outside the checkout (minutes)
	$(GO) test -vet=off -count=1 -timeout 0 -v -run TestProtocolOutsideCheckout ./sim/simcmd -labs

recipes: ## follow the recipes of docs/lab/extending.md that edit the engine, in a copy of the checkout (minutes)
	$(GO) test -vet=off -count=1 -timeout 0 -v -run TestRecipes ./test/docs -recipes

torture: build ## kills, partitions, disk faults and power loss on real processes, FOR=10m; TORTURE_ARGS='--nodes 5'
	$(BIN)/holdfast torture --archive --grpc-proxy --for $(FOR) --report $(BIN)/torture $(TORTURE_ARGS)

torture-tls: build ## replace every process, member, certificate and CA under load with mutual TLS, FOR=10m
	$(BIN)/holdfast torture --secure --each --faults roll,rebuild,renew --round 30s --for $(FOR) --report $(BIN)/secure $(TORTURE_ARGS)

disk-faults: ## damage each part of a member's files, for Holdfast and etcd (10 minutes); MIX=50 for random faults from SEED
	$(GO) run ./test/trials $@ $(if $(MIX),-mix $(MIX) -seed $(SEED)) $(ARGS)

guest: ## power cuts, I/O errors, full volumes and the .deb under systemd, on an emulated Linux machine (needs Debian and qemu); ARGS='-run xfs'
	$(GO) run ./test/trials $@ $(ARGS)

##@ Compatibility with etcd

procedures: ## operators' procedures on Holdfast and etcd; ARGS='-run restore -v'
	$(GO) run ./test/trials $@ $(ARGS)

applications: ## client libraries through restarts and other events, on Holdfast and etcd (needs Maven, Node, Python); ARGS='-run pause -v'
	$(GO) run ./test/trials $@ $(ARGS)

failures: ## every RPC without a quorum, with a hung disk and so on, on Holdfast, its last release and etcd (needs strace); ARGS='-run stop'
	$(GO) run ./test/trials $@ $(ARGS)

sick-members: ## clients of a cluster with one sick member, against a killed member and etcd (needs Maven, strace); ARGS='-run full -v'
	$(GO) run ./test/trials $@ $(ARGS)

conformance: ## etcd's client test suite; CONFORMANCE='-run TestKV -v'
	$(GO) test -C test/conformance/embedding -count=1 .
	$(GO) run -C test/conformance . $(CONFORMANCE)

differential: ## send REQUESTS=100000 random requests to Holdfast and etcd, and compare every response; TLS=1 uses TLS
	$(GO) test -count=1 -timeout 0 -v ./test/differential -seeds $(REQUESTS) -steps 1500 -requests $(REQUESTS) -seed $(SEED) $(if $(TLS),-tls)

migration: ## from etcd 3.4 to 3.7 to Holdfast and back, on three members, and random requests through the Go clients 3.5 and 3.6 (needs Debian 12); SEED=1
	$(GO) test -count=1 -timeout 0 -v ./test/migration -versions 3.4,3.5,3.6,3.7 -members 3 -seed $(SEED) -megabytes 50 -ttl 10 -linger 12s
	$(GO) test -count=1 -timeout 0 -v ./test/differential -run TestRandomStepsAgree -steps 1500 -seed $(SEED) -client 3.5
	$(GO) test -count=1 -timeout 0 -v ./test/differential -run TestRandomStepsAgree -steps 1500 -seed $(SEED) -client 3.6

clients: ## client libraries for Go, Python, Node and Java
	HOLDFAST_CLIENTS=$(CLIENTS) $(GO) test -count=1 -v ./test/clients/...

console-etcd: etcd-tools ## the console's browser test against three members of etcd (needs Chromium)
	$(GO) test -C test/browser -count=1 -run '^TestConsole$$' . -console-server '$(abspath $(BIN)/etcd)'

grpc-check: ## h2spec and gRPC's interoperability tests, with and without TLS
	$(GO) test -C test/conformance/grpc -count=1 -v .

kubernetes: ## Kubernetes' control plane on three members that fail in turn (needs its binaries)
	$(GO) test -count=1 -v ./test/kubernetes

patroni: ## Patroni and PostgreSQL through a migration, failures and the return to etcd (needs Debian 12 with postgresql-15 and python3-pip)
	$(GO) test -count=1 -timeout 40m -v ./test/patroni -patroni

##@ Benchmarks

figures: ## measure the manual's figures that are older than the Go code (hours; resumes); FIGURES=wal,fsync selects; AGAIN=1 repeats current ones
	$(GO) run ./bench/figures -only '$(FIGURES)' $(if $(AGAIN),-again)

figures-list: ## list the manual's figures with their commits, durations and requirements
	@$(GO) run ./bench/figures -only '$(FIGURES)' -list

results: ## measure Holdfast against etcd and update docs/lab/benchmarks.md (needs an idle machine; resumes); ROWS=1,14 measures those rows again
	$(GO) run ./bench/compare -results $(if $(filter-out quick,$(ROWS)),-rows $(ROWS)) $(BENCH_ARGS)

compare: ## print each benchmark row against etcd 3.7.5 with its goal (about half an hour); ROWS=1,14 selects rows; ROWS=all takes hours and resumes
	$(GO) run ./bench/compare -rows $(ROWS) -json bin/compare-rows.json $(BENCH_ARGS)

bench-etcd: ## the standard workloads of etcd's benchmark tool on three members of each server, with p50 and p99
	$(GO) run ./bench/compare $(BENCH_ARGS)

bench-memory: ## resident memory, disk space and restart time with a million keys, for both servers
	$(GO) run ./bench/memory $(BENCH_ARGS)

bench-bound: ## peak memory and disk space through fill, backup, delete, compact, refill, catch-up and restart; fails above the formulas; BENCH_ARGS="-quota 2048"
	$(GO) run ./bench/memory -bound $(BENCH_ARGS)

bench-leases: ## keep-alive throughput, surviving registrations and lease expiry lag, for both servers
	$(GO) run ./bench/leases $(BENCH_ARGS)

bystanders: ## a modest client's latency beside each kind of busy client, on Holdfast, its last release and etcd (needs an idle machine); ARGS='-run puts'
	$(GO) run ./test/trials $@ $(ARGS)

bench-zookeeper: ## ZooKeeper from Maven Central, etcd and Holdfast: create, set and get with 1, 100 and 1000 clients (needs Java and Maven)
	$(GO) run ./bench/zookeeper $(BENCH_ARGS)

##@ Generated files

profile: ## record the CPU profile of the server and the simulator, with which the compiler optimizes releases (needs curl)
	bench/profile.sh $(PROFILE)

reference: ## generate the references of commands, configuration and conditions, and the patterns of embedded sources
	$(GO) test -vet=off -count=1 -run '^TestEmbeddedSources$$' ./test/lint -rewrite
	$(GO) test -vet=off -count=1 -run '^TestReference$$' ./cmd/holdfast/app ./server/options ./server/internal/condition ./test/guarantees -rewrite

calibration: ## compare the simulator with real servers for each batching policy, and update bench/calibration.md (needs an idle machine; six minutes)
	$(GO) run ./bench/figures -again -only calibration

results-page: ## generate the results in docs/lab/benchmarks.md and README.md from bench/results.json, without measuring
	$(GO) run ./bench/compare -render

proto: ## generate the Go code of the lock, election and history services
	cd internal/tools && $(GO) run ./protogen ../../server/api/v3lockpb ../../server/api/v3electionpb ../../server/api/historypb
