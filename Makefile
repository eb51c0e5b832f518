# Commands for people and for continuous integration. "make help" lists them.
#
# Tools are built once, at pinned versions, into bin/tools. You only need Go, and gcc
# for the race detector.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

FUZZRUNS ?= 100000
FUZZ     ?= .
FOR      ?= 20s
T        ?= 20m
DAYS     ?= 100
SEED     ?= 0
GOTEST   ?= go test

HISTORIES ?= 200

# Modules of their own, so that their dependencies stay out of the tallyvault binary.
NESTED := interop interop/witness cmd/internal/lab/bench/etcd deploy/grafana/generate cmd/systemtest/browser

GOFUMPT       := bin/tools/gofumpt@v0.12.0
GOLANGCI_LINT := bin/tools/golangci-lint@v2.15.0
DEADCODE      := bin/tools/deadcode@v0.52.0
GOVULNCHECK   := bin/tools/govulncheck@v1.9.0
ACTIONLINT    := bin/tools/actionlint@v1.7.12
CYCLONEDX     := bin/tools/cyclonedx-gomod@v1.10.0
GO_LICENSES   := bin/tools/go-licenses@v2.0.1
NFPM          := bin/tools/nfpm@v2.48.0
APIDIFF       := bin/tools/apidiff@v0.0.0-20261211212107-2c960c75c82f

EVERYDAY := build demo test lint system check
TARGETS   = awk -F ':.*\#\# ' '/^[a-z-]+:.*\#\# / { printf "  %-17s%s\n", $$1, $$2 }' Makefile

.PHONY: help
help: ## show this list
	@echo 'Everyday targets:'
	@for target in $(EVERYDAY); do $(TARGETS) | grep "^  $$target "; done
	@printf '\nOther targets:\n'
	@$(TARGETS) | grep -v $(foreach target,$(EVERYDAY),-e '^  $(target) ') | LC_ALL=C sort

.PHONY: build
build: ## build the static binary, bin/tallyvault
	CGO_ENABLED=0 go build -o bin/tallyvault ./cmd/tallyvault

# A release depends only on the commit and the Go version, so all Go settings of the
# machine are replaced here. (An empty GOFLAGS would mean the value of "go env -w".)
# Symbols stay in the binary for govulncheck -mode=binary; debug information does not.
# A name in RELEASES is SYSTEM-PROCESSOR, or only a processor for Linux.
# IMAGES names the processors that also get a container image, which needs buildah.
LINUX     = amd64 arm64 armv7
DESKTOPS  = windows-amd64 windows-arm64 darwin-amd64 darwin-arm64
RELEASES  = $(LINUX) $(DESKTOPS)
IMAGES    =
VERSION   = $(shell .ci/version)
DIST      = dist
PLATFORMS = $(foreach name,$(RELEASES),$(if $(findstring -,$(name)),,linux-)$(name))
DEBS      = $(patsubst linux-%,%,$(filter linux-amd64 linux-arm64,$(PLATFORMS)))
system-of    = $(firstword $(subst -, ,$(1)))
processor-of = $(patsubst armv%,arm,$(lastword $(subst -, ,$(1))))
program-of   = tallyvault-$(1)$(if $(filter windows-%,$(1)),.exe)
profile-of   = $(if $(filter linux-%64,$(1)),deploy/release.pgo,off)
release-env = env -u GOEXPERIMENT -u GOFIPS140 CGO_ENABLED=0 GOWORK=off GOFLAGS=-mod=readonly GOOS=$(call system-of,$(1)) GOARCH=$(call processor-of,$(1)) GOAMD64=v1 GOARM64=v8.0 GOARM=7

.PHONY: release
release: export SOURCE_DATE_EPOCH ?= $(shell git -c safe.directory='$(CURDIR)' log -1 --format=%ct)
release: $(NFPM) ## build the programs for RELEASES (all of Linux, Windows and macOS), Debian packages, images for IMAGES (none), the inventory and checksums, in dist
	@[[ -n "$(VERSION)" && -n $$SOURCE_DATE_EPOCH ]] || { echo "without a clone, name the commit and its time: make release VERSION=NUMBER+COMMIT SOURCE_DATE_EPOCH=..."; exit 1; }
	mkdir -p '$(DIST)'
	rm -f '$(DIST)'/tallyvault-* '$(DIST)/SHA256SUMS'
	$(foreach a,$(PLATFORMS),$(call release-env,$(a)) go build -pgo=$(call profile-of,$(a)) -trimpath -buildvcs=false -ldflags='-w -X github.com/tallyvault/tallyvault/internal/format.release=$(VERSION)' -o '$(DIST)/$(call program-of,$(a))' ./cmd/tallyvault &&) true
	$(if $(DEBS),NFPM='$(abspath $(NFPM))' deploy/debian/build '$(VERSION)' '$(DIST)' $(DEBS))
	$(if $(IMAGES),deploy/container/build '$(VERSION)' '$(DIST)' $(IMAGES))
	cp $(INVENTORY) '$(DIST)/tallyvault-inventory.cdx.json'
	cd '$(DIST)' && sha256sum tallyvault-* >SHA256SUMS && cat SHA256SUMS

.PHONY: profile
profile: ## write the profile with which releases are optimized, from benchmarks in the new directory DIR
	mkdir '$(DIR)'
	CGO_ENABLED=0 go build -trimpath -o '$(DIR)/tallyvault' ./cmd/tallyvault
	cd '$(DIR)' && ./tallyvault bench --dir each --agreements --for 8s --profiles profiles/each
	cd '$(DIR)' && ./tallyvault bench --dir shared --agreements --for 8s --profiles profiles/shared --batch 1024 --per-signature 512
	cd '$(DIR)' && go tool pprof -proto -output '$(CURDIR)/deploy/release.pgo' tallyvault profiles/*/node-?.pprof profiles/*/settle/*.pprof

.PHONY: release-check
release-check: $(NFPM) ## build the release of the last commit twice, and compare every byte
	NFPM='$(abspath $(NFPM))' .ci/reproduce $(RELEASES)

.PHONY: package-check
package-check: $(NFPM) ## run lintian on the Debian package in dist; install, use, upgrade and remove it on a clean Debian; needs root
	NFPM='$(abspath $(NFPM))' .ci/package '$(DIST)'

.PHONY: container-check
container-check: ## build the image of the program in dist, and bootstrap committees in it, also from the Compose file; needs root
	.ci/container '$(DIST)'

.PHONY: test
test: ## run the tests that need nothing but Go and start no node process
	go test ./...

# System tests start nodes or other programs, and have the build tag "system". All tests below cmd/systemtest
# are such tests; in other packages their names begin with TestSystem or FuzzSystem. They often wait, so both kinds run side by side.
# The full run has bounds on real time, so it runs each package of the former kind alone. The guards of
# releases have their own targets. If you change this selection, change makeSystem in deploy/archtest too.
# Most tests of the package cluster run one after the other. The many processes of the others would starve them, so those give way.
PACKAGES ?= ./...
TEST_FILES = go list -f '{{.ImportPath}} {{.TestGoFiles}} {{.XTestGoFiles}}'
BUILT      = TALLYVAULT_TEST_PROGRAM='$(CURDIR)/bin/tallyvault'
SYSTEM     = CGO_ENABLED=0 $(BUILT) $(GOTEST) -tags system -count 1 -timeout 20m
.PHONY: system
system: build ## run the system tests of PACKAGES (all): real nodes, and other programs than Go
	@set -euo pipefail; plain=$$($(TEST_FILES) $(PACKAGES)); apart=; beside=; serial=; \
	tagged=$$($(TEST_FILES) -tags system $(PACKAGES)); \
	for package in $$(grep -vxF "$$plain" <<<"$$tagged" | cut -d' ' -f1 | grep -v '/cmd/systemtest/compat$$'); do \
		if [[ $$package == */cmd/systemtest/* ]]; then apart+=" $$package"; \
		elif [[ $$package == */tallyvault/cluster ]]; then serial=$$package; else beside+=" $$package"; fi; \
	done; \
	named() { [[ -z $$1 ]] || $(SYSTEM) "$${@:2}" -run '^(Test|Fuzz)System' $$1; }; \
	whole() { [[ -z $$apart ]] || $(SYSTEM) "$$@" $$apart; }; \
	if [[ $${TALLYVAULT_TEST_FULL:-} == 1 ]]; then named "$$serial$$beside"; whole -p 1; exit; fi; \
	named "$$serial" & first=$$!; named "$$beside" -p 2 -exec 'nice -n 5' & second=$$!; \
	status=0; whole -p 2 -exec 'nice -n 5' || status=$$?; \
	wait $$first || status=$$?; wait $$second || status=$$?; exit $$status

# Go 1.26's race detector crashes in testing/synctest if there is more than one processor: two
# goroutines that read expired timers at the same time share one context of the detector. So
# packages that use it get one; races are found without parallelism too.
#
# The detector makes code several times slower. So only race-all has the packages that start no
# goroutine (PURE), and the tests that repeat the same paths for long (LONG, and -short). The
# arithmetic of signatures and key exchanges in other projects' packages (MATHS) is not instrumented.
MATHS   = $(addprefix crypto/internal/fips140/,edwards25519 nistec mlkem sha3) github.com/cloudflare/circl github.com/oasisprotocol/curve25519-voi
RACE    = -race -tags system $(MATHS:%=-gcflags=%/...=-race=false)
PURE    = /fsm|/treasury$$
LONG    = ^Test(System)?(HostileMember|ManyCallsOfOneMember|AuditFindsAlterations|IdleLeaderElectedAgain|HonestLeaderIsNotBlamed|FlippedBytes|StalePages|CrashAtEveryStep|EveryFlippedByteIsNamed|RandomHistories|Score[A-Za-z]+|DeadArraysAreNoticed|AgreementTwin|BooksFollowRules2|InboxLimitsBytes)$$
BUBBLES = $$(grep -rl '"testing/synctest"' --include=*_test.go cluster transport | xargs dirname | sort -u | sed 's,^,./,')
.PHONY: race
race: ## run the tests of the packages with concurrency below cmd with the race detector
	$(call detect-races,-short,$(LONG),/cmd/|/deploy/|$(PURE))

# The gate has time only for the plain tests, and for a few committees on real sockets (SAMPLE).
# CLOCKS are tests that simulate long waits for the time. HEAVY ones take the detector over ten seconds each.
CLOCKS = OutageOfMajorityNeedsNoWait|LiveJumpOfMajority|ConfirmedTimeEndsWait|RestartAfterLongOutage|LastingJumpIsFollowed|AllBootAheadForSeconds
HEAVY  = (New|Returning)NodeGetsASnapshotThatOthersCanConfirm|ForkHaltsCommittee|OneFollowerWithABadLink|ForwardWithoutAnswer|ReplacementOfACompleteNode
SLOW   = ^(Test|Fuzz)System|^Test(BooksF|LogReachesItsByteLimit|ReaderKeepsToMaxTail|IdentityWindow|RegistrationLimits|OneSnapshotIsEnough|$(CLOCKS)|$(HEAVY))
SAMPLE = ^TestSystem(KillLeader|ReadingToReceipt|AgentsAttest|Approvals|FollowThroughLeaderChanges)$$
.PHONY: race-quick
race-quick: ## run the quick tests of consensus and API with the race detector
	$(call detect-races,-short,$(LONG)|$(SLOW),/cmd/|/deploy/|$(PURE))
	CGO_ENABLED=1 $(GOTEST) $(RACE) -run '$(SAMPLE)' -cpu 1 ./cluster ./transport

.PHONY: race-all
race-all: ## run all tests below cmd with the race detector
	$(call detect-races,,^$$,/cmd/|/deploy/)

# The arguments are flags of go test, and patterns of the tests and of the packages to leave out. BUBBLES are
# most of the work, so they run beside all the rest, after a build of what both share.
# Without GORACE, each test binary sleeps for a second at its end.
define detect-races
export CGO_ENABLED=1 GORACE=atexit_sleep_ms=0; go build $(RACE) ./transport/...; \
$(GOTEST) $(RACE) $(1) -skip '$(2)' -cpu 1 -timeout 60m $(BUBBLES) & bubbles=$$!; status=0; \
$(GOTEST) $(RACE) $(1) -skip '$(2)' -parallel 6 -timeout 20m $$(go list ./... | grep -vE '$(3)' | grep -vxFf <(go list $(BUBBLES))) || status=$$?; \
wait $$bubbles; exit $$status
endef

.PHONY: check
check: lint vuln test system race ## run the linters and tests of Go, without installing any package

# .ci/gate describes the report, and .ci/steps the steps.
.PHONY: gate
gate: ## run the steps of the release gate, or only STEPS; see gate-report.json
	@.ci/gate $(STEPS)

.PHONY: full
full: ## run all steps that have not passed on this commit, or STEPS, with new seeds, full sizes and bounds on real time; needs root
	@.ci/full $(STEPS)

.PHONY: gate-treasury
gate-treasury: ## run the gate's steps for changes to the rules of money
	@.ci/gate lint tests=./treasury/...,./fsm/...,./cluster/audit/...,./cmd/internal/office/bank/accounting fuzz=./treasury,./fsm \
		settlement-audit drills=DrillsMoney

.PHONY: gate-energy
gate-energy: ## run the gate's steps for changes to the rules of readings, and gateways that use them
	@.ci/gate lint tests=./oracle/...,./fsm/...,./transport/agent/... fuzz=./oracle,./fsm,./transport/agent settlement-audit gateways

.PHONY: gate-replay
gate-replay: ## run the gate's steps for changes to journals, receipts and their replay
	@.ci/gate lint tests=./fsm/...,./internal/...,./cluster/journal/...,./cluster/audit/...,./deploy/examples/vectors fuzz=./fsm,./cluster/journal \
		settlement-audit replay receipts

# cmd/systemtest/compat/doc.go describes the guards. They mostly wait for nodes, so more of them run than there are processors.
COMPAT = $(BUILT) go -C cmd/systemtest/compat test -tags system -v -count 1 -parallel 4 -timeout 60m -apidiff '$(abspath $(APIDIFF))' $(if $(PREBUILT),-prebuilt '$(abspath $(PREBUILT))')
GUARDS ?= .
GIT    = git -c safe.directory='$(CURDIR)'

.PHONY: compat
compat: build $(APIDIFF) ## check that all that releases offered and stored still works, or only the tests GUARDS
	$(COMPAT) -run '$(GUARDS)' | grep -v '^=== \(RUN\|PAUSE\|CONT\)'

# These guards build a release, or read its sources from the history.
HISTORIC = ^Test(Released|Upgrade)

.PHONY: compat-stored
compat-stored: build $(APIDIFF) ## run the guards that need only the stored files of releases
	$(COMPAT) -skip '$(HISTORIC)' | grep -v '^=== \(RUN\|PAUSE\|CONT\)'

.PHONY: compat-built
compat-built: build $(APIDIFF) ## run the other guards, which build releases from the history
	$(COMPAT) -run '$(HISTORIC)' | grep -v '^=== \(RUN\|PAUSE\|CONT\)'

.PHONY: compat-month
compat-month: build bin/tallyvault-65fe5e51 ## run a fund's month and a replacement in which clients and nodes of v1.1.1 meet today's
	$(BUILT) go test -tags system ./cmd/systemtest/scripts -run MonthWithARelease -count 1 -timeout 30m -released-program '$(CURDIR)/bin/tallyvault-65fe5e51'

.PHONY: compat-add
compat-add: build $(APIDIFF) ## add the commit RELEASE to the guards of "make compat"; needs jq, curl and zstd
	@[[ -n '$(RELEASE)' ]] || { echo "name the release: make compat-add RELEASE=COMMIT"; exit 1; }
	commit=$$($(GIT) rev-parse --verify '$(RELEASE)^{commit}'); $(COMPAT) -run ReleasedFilesAreAdded -add "$${commit:0:8}"

.PHONY: migration
migration: build bin/tallyvault-e62c18a4 ## migrate a living cluster of v0.1.0, and kill the migration at each step
	$(BUILT) go test -tags system ./cmd/internal/operator/migrate -run Living -count 1 -timeout 30m -old-program '$(CURDIR)/bin/tallyvault-e62c18a4'

# The program of a release, from the history.
define build-from-history
@$(GIT) cat-file -e '$*^{commit}' || { echo "this clone lacks the commit $*; git fetch --unshallow gets it"; exit 1; }
source=$$(mktemp -d); trap 'rm -rf "$$source"' EXIT; $(GIT) archive '$*' | tar -x -C "$$source"; \
CGO_ENABLED=0 go -C "$$source" build $(1) -o '$(CURDIR)/$@' ./cmd/tallyvault
endef
bin/tallyvault-%:
	$(call build-from-history)

# The same with the release's own profile, for comparisons of speed.
bin/optimized-%:
	$(call build-from-history,-trimpath -pgo=deploy/release.pgo)

NIGHTLY = migration sim sim-eras soak fuzz race-all release-check
.PHONY: nightly
nightly: export TALLYVAULT_TEST_FULL = 1
nightly: $(NIGHTLY) ## run for hours what rarely finds anything; needs root

.PHONY: lint
lint: fmt brackets workflows vet golangci tidy deadcode ## run all static checks

.PHONY: fmt
fmt: $(GOFUMPT) ## list files that are not formatted by gofumpt
	@files=$$($(GOFUMPT) -l .); if [[ -n $$files ]]; then echo "not formatted (run gofumpt -w on them):"; echo "$$files"; exit 1; fi

.PHONY: brackets
brackets: ## list conditions that mix && with || without brackets, except in older files
	go test ./deploy/archtest -run '^TestBrackets$$'

.PHONY: workflows
workflows: $(ACTIONLINT) ## check the workflows of GitHub
	$(ACTIONLINT) -shellcheck= -pyflakes= .github/workflows/*.yml

.PHONY: vet
vet: ## run go vet on the modules that golangci-lint does not check
	for module in $(NESTED); do go -C $$module vet -tags system ./... || exit 1; done

# These linters keep most of their memory until the end, so frequent garbage collection finds little.
# With GOGC=400 they need a fifth to a third less processor time, and twice the memory.
.PHONY: golangci
golangci: $(GOLANGCI_LINT) ## run the linters of .golangci.yml
	GOGC=400 $(GOLANGCI_LINT) run ./...

.PHONY: tidy
tidy: ## check that go.mod and go.sum are tidy in all modules
	for module in . $(NESTED); do go -C $$module mod tidy -diff || exit 1; done

# Tests count as callers, because transport/client is a library for other programs.
# Examples that need a cluster are compiled but not run, so they are left out.
.PHONY: deadcode
deadcode: $(DEADCODE) ## list unreachable functions
	@found=$$(GOGC=400 $(DEADCODE) -tags system -test ./... | grep -v ': unreachable func: Example' || true); if [[ -n $$found ]]; then echo "$$found"; exit 1; fi

# The inventory has all modules in the program, and deploy/licenses.json the allowed licences with reasons.
INVENTORY := deploy/inventory.cdx.json
.PHONY: inventory
inventory: build $(CYCLONEDX) $(GO_LICENSES) ## write the inventory of the program's dependencies
	@CYCLONEDX=$(CYCLONEDX) GO_LICENSES=$(GO_LICENSES) .ci/inventory $(INVENTORY)

.PHONY: inventory-check
inventory-check: build $(CYCLONEDX) $(GO_LICENSES) ## check the inventory and the licences of the dependencies
	@CYCLONEDX=$(CYCLONEDX) GO_LICENSES=$(GO_LICENSES) .ci/inventory check $(INVENTORY)

# This downloads the database of vulnerabilities. Without it nothing is checked, and the
# output reports that.
.PHONY: vuln
vuln: $(GOVULNCHECK) ## list known vulnerabilities in functions that the code calls
	@status=0; $(GOVULNCHECK) ./... >bin/govulncheck.log 2>&1 || status=$$?; cat bin/govulncheck.log; \
	if [[ $$status -ne 0 ]] && grep -q 'fetching vulnerabilities' bin/govulncheck.log; then \
		echo "SKIPPED: govulncheck could not reach its database; vulnerabilities were NOT checked"; \
	else exit $$status; fi

# Go runs one fuzz target at a time, and would link its package again for each.
# The limit is a number of inputs and not a time: up to Go 1.26 a timed run may fail with
# "context deadline exceeded" and without an input that causes it (golang/go issue 75804).
.PHONY: fuzz
fuzz: ## run each fuzz target below the directories FUZZ (all) with FUZZRUNS inputs (100000)
	@tests=$$(mktemp); trap 'rm -f "$$tests"' EXIT; \
	packages=$$(grep -rl --include='*_test.go' --exclude-dir=bin '^func Fuzz' $(FUZZ) | xargs dirname | sort -u); \
	for package in $$packages; do \
		go test -tags system -c -fuzz . -o "$$tests" "$$package"; \
		cache=$$(go env GOCACHE)/fuzz/$$(go list "$$package"); \
		targets=$$(cd "$$package" && "$$tests" -test.list '^Fuzz'); \
		for target in $$targets; do \
			echo "$$package $$target"; \
			(cd "$$package" && "$$tests" -test.paniconexit0 -test.run '^$$' -test.fuzz "^$$target\$$" -test.fuzztime $(FUZZRUNS)x -test.fuzzcachedir "$$cache" </dev/null); \
		done; \
	done

# The name of a failed test contains its seed. SEED=N DAYS=0.5 repeats its faults.
.PHONY: sim
sim: ## simulate committees for DAYS (100) with every kind of fault
	GOGC=400 go test ./cluster -run 'TestSimulation$$' -days $(DAYS) -seed $(SEED) -timeout 0

# SEED=N HISTORIES=1 repeats the faults of one history.
.PHONY: sim-eras
sim-eras: ## simulate HISTORIES (200) short histories, each with a recovery and an activation of the next rules
	GOGC=400 go test -tags nextrules ./cluster -run 'TestSimulationOfEras$$' -histories $(HISTORIES) -seed $(SEED) -timeout 0

.PHONY: soak
soak: ## run real nodes under load with random faults for T (20m); needs root
	go test -tags system ./cmd/systemtest/faults -run 'TestSoak$$' -full -soak $(T) -timeout 0 -v

.PHONY: demo
demo: ## run the demo for FOR (20s)
	go run ./cmd/tallyvault demo --for $(FOR)

.PHONY: observe
observe: build ## run the demo with Prometheus and the alert rules beside it, until Ctrl-C
	@deploy/prometheus/observe.sh $(CURDIR)/bin/tallyvault

.PHONY: interop
interop: ## verify receipts with another project's software; TALLYVAULT_PROOFS may name a demo's directory
	cd interop && go test ./...

.PHONY: interop-witness
interop-witness: build ## let litewitness cosign for a real cluster, and check its mirror with tessera's fsck
	go -C interop/witness test -count 1 -program $(CURDIR)/bin/tallyvault

# axe finds barriers for people with disabilities. The tests need Chromium; Debian's package is enough.
AXE_CORE := bin/tools/axe-core@4.14.1
.PHONY: browser
browser: build $(AXE_CORE) ## click through the pages in Chromium, and check receipts there; needs npm
	AXE=$(CURDIR)/$(AXE_CORE)/axe.min.js $(BUILT) go -C cmd/systemtest/browser test -tags system -count 1 -timeout 30m

.PHONY: picture
picture: build ## write docs/overview.png and runbooks/fund.png, an admin's first page of a demo and of a fund; needs Chromium
	$(BUILT) go -C cmd/systemtest/browser test -tags system -count 1 -run OverviewPicture -days 60 -overview '$(CURDIR)/docs/overview.png'
	$(BUILT) go -C cmd/systemtest/browser test -tags system -count 1 -timeout 30m -run MonthWithoutATerminal -fund-picture '$(CURDIR)/runbooks/fund.png'

.PHONY: dashboards
dashboards: ## write the Grafana dashboards and the observability map anew
	cd deploy/grafana/generate && go run .
	go test ./deploy/prometheus -run GeneratedFiles -update

.PHONY: bench-etcd
bench-etcd: build ## compare with etcd, or with its running cluster at URL, in the empty directory DIR; takes FLAGS
	cd cmd/internal/lab/bench/etcd && go run . -program $(CURDIR)/bin/tallyvault -dir $(abspath $(DIR)) -agreements $(FLAGS) $(URL)

RTT       ?= 250ms
BANDWIDTH ?= 10Mbit
PROGRAM   ?= bin/tallyvault
.PHONY: bench-distance
bench-distance: build ## measure in turns with etcd, with RTT (250ms) and BANDWIDTH (10Mbit) between the nodes, in the empty directory DIR
	go -C cmd/internal/lab/bench/etcd run . -program '$(abspath $(PROGRAM))' -dir '$(abspath $(DIR))' -rtt '$(RTT)' -bandwidth '$(BANDWIDTH)' $(FLAGS)

.PHONY: bench-writes
bench-writes: build ## measure the bytes that a node writes to its own ext4 device, in the new directory DIR; needs root and ten minutes
	cmd/internal/lab/bench/writes.sh bin/tallyvault '$(PROGRAM)' '$(DIR)' $(FLAGS)

.PHONY: bench-compare
bench-compare: bin/optimized-ff9df6f8 ## measure a release of this source in turns with v1.3.0 and etcd, in the new directory DIR; takes over an hour
	$(MAKE) release RELEASES=$$(go env GOARCH) DIST=bin/measured
	cmd/internal/lab/bench/compare.sh bin/optimized-ff9df6f8 bin/measured/tallyvault-linux-$$(go env GOARCH) '$(DIR)'

.PHONY: clean
clean: ## delete everything built, including tools
	rm -rf bin dist

# The file name of a tool has its version, so that a new version here builds it again.
$(GOFUMPT):
	$(call install,mvdan.cc/gofumpt)
$(GOLANGCI_LINT):
	$(call install,github.com/golangci/golangci-lint/v2/cmd/golangci-lint)
$(DEADCODE):
	$(call install,golang.org/x/tools/cmd/deadcode)
$(GOVULNCHECK):
	$(call install,golang.org/x/vuln/cmd/govulncheck)
$(ACTIONLINT):
	$(call install,github.com/rhysd/actionlint/cmd/actionlint)
$(CYCLONEDX):
	$(call install,github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod)
$(GO_LICENSES):
	$(call install,github.com/google/go-licenses/v2)
$(NFPM):
	$(call install,github.com/goreleaser/nfpm/v2/cmd/nfpm)
$(APIDIFF):
	$(call install,golang.org/x/exp/cmd/apidiff)

$(AXE_CORE):
	npm install --prefix bin/axe --no-save --ignore-scripts --no-audit --no-fund --loglevel=error $(notdir $@)
	mkdir -p bin/tools && mv bin/axe/node_modules/axe-core $@ && rm -r bin/axe

define install
GOBIN=$(CURDIR)/bin/tools go install $(1)@$(lastword $(subst @, ,$@))
mv bin/tools/$(firstword $(subst @, ,$(notdir $@))) $@
endef
