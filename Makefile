# make            static programs in bin/
# make run        … and then a cluster that heals from a lost machine and a bad update
# make test       the tests, quickly
# make check      all that CI checks
# make test-vm    of the tests, those that need other kernels, in guests
# make soak       the long repetitions; results in docs/soak.json; and make remedies
# make remedies   what keeps health checks from known pitfalls, cut out one by one
# make bench      the measurements, beside their peers; results in docs/performance.md and docs/bench.json
# make sim        the scheduler's core and store with 10,000 simulated agents
# make fuzz       each fuzz test for FUZZTIME
# make dist       packages to install, in dist/

BIN      ?= bin
FUZZTIME ?= 60s
SOAK     ?= 10
GUEST_SOAK ?= 1
VERSION  ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)

STATICCHECK = honnef.co/go/tools/cmd/staticcheck@v0.8.2
GOVULNCHECK = golang.org/x/vuln/cmd/govulncheck@v1.9.0

COMMIT  ?= $(shell git rev-parse HEAD 2>/dev/null)
DATE    ?= $(shell TZ=UTC git log -1 --date=format-local:%Y-%m-%dT%H:%M:%SZ --format=%cd 2>/dev/null)
LINK     = -s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT) -X main.date=$(DATE)

# One way to compile for programs, tests and checks, so that each package is compiled once,
# and once more with the race detector. PURE makes what CGO_ENABLED=1 compiles the same as 0.
PURE = netgo,osusergo
export GOFLAGS := $(strip $(GOFLAGS) -trimpath -buildvcs=false -tags=$(PURE))

BUILD = CGO_ENABLED=0 go build -ldflags '$(LINK)'

BUILD_CONTAINER = CGO_ENABLED=1 go build -ldflags '$(LINK) -linkmode external -extldflags -static'

# In control groups of its own, so that those of the caller are left alone.
OWN = go run ./test/newgroups --

.DEFAULT_GOAL = build
.PHONY: build go container programs old-shim run test check fmt vet staticcheck test-vm vuln readme soak remedies bench sim fuzz dist clean

build: go
	@mkdir -p $(BIN)
	@echo "building Dewar's programs into $(BIN)/; the first time Go fetches and compiles their libraries, too, which takes some minutes"
	@$(BUILD) -o $(BIN)/ ./cmd/...
	@$(MAKE) --no-print-directory container

# Go 1.21 and newer fetch the version that go.mod names.
go:
	@command -v go >/dev/null && go list -m >/dev/null || { \
		echo "Dewar is built with Go 1.26, which is not here: get it from https://go.dev/dl, and put its bin directory into PATH"; exit 1; }

# The one program with cgo, for tasks with isolation. Static: its init runs in root
# file systems that have no C library, or another.
container:
	@mkdir -p $(BIN)
	@if ! echo 'int main(void) { return 0; }' | gcc -static -x c -o /dev/null - 2>/dev/null; then \
		echo "$(BIN)/dewar-container is not built: there is no gcc with a static C library (Debian: gcc, libc6-dev); tasks with isolation will not start"; \
		rm -f $(BIN)/dewar-container; exit 0; \
	fi; \
	tags=$(PURE); \
	if pkg-config --exists libseccomp 2>/dev/null; then tags=$$tags,seccomp; else \
		echo "$(BIN)/dewar-container is built without seccomp (Debian: libseccomp-dev, pkg-config): tasks with isolation have to say seccomp: none"; \
	fi; \
	$(BUILD_CONTAINER) -tags $$tags -o $(BIN)/ ./cmd/dewar-container

# What tests run: the same programs, once more with crash points, and what boots guests.
programs: build
	@mkdir -p $(BIN)/crashpoints
	$(BUILD) -tags $(PURE),crashpoints -o $(BIN)/crashpoints/ ./cmd/...
	@mkdir -p $(BIN)/test
	$(BUILD) -o $(BIN)/test/ ./test/chaos/payload ./test/vm
	@mkdir -p $(BIN)/test/older
	$(subst main.version=$(VERSION),main.version=older,$(BUILD)) -o $(BIN)/test/older/ ./cmd/dewar-executor

# The shim of a release, which running tasks may still have: see test/upgrade.
old-shim:
	@set -e; at=$$(mktemp -d); trap 'git worktree remove --force "$$at/tree"; rm -r "$$at"' EXIT; \
	git worktree add --quiet --detach "$$at/tree" $(REVISION); \
	(cd "$$at/tree" && $(subst main.version=$(VERSION),main.version=$(REVISION),$(BUILD)) -o "$$at/shim" ./cmd/dewar-shim); \
	bzip2 -9 <"$$at/shim" >test/upgrade/testdata/dewar-shim-$(PROTOCOL).$$(go env GOARCH).bz2

run: build
	@$(BIN)/dewar local --demo examples/jobs.yaml

# LANES are the options of test/lanes: "" is every lane, with the race detector.
LANES = -short -race=false
test: go
	$(OWN) go run ./test/lanes $(LANES)

check: fmt vet staticcheck vuln readme
	@echo "make check: all is well"

fmt:
	@bad=$$(gofmt -l .); if [ -n "$$bad" ]; then echo "not formatted (run gofmt -w .): $$bad"; exit 1; fi

vet:
	go vet ./...
	go vet -tags $(PURE),crashpoints ./...

staticcheck:
	@go run $(STATICCHECK) -version || { echo "staticcheck could not be fetched or built; the Go module proxy has to be reachable once"; exit 1; }
	go run $(STATICCHECK) ./...

test-vm:
	go run ./test/lanes -lanes v2,v1,hybrid,user-v2,systemd,user-systemd

# A database that cannot be reached is reported; a known vulnerability fails.
vuln:
	@bash test/vuln.sh $(GOVULNCHECK)

# The two commands that the README begins with; the tests as root, as an ordinary
# user and in guests.
readme:
	$(OWN) $(MAKE) --no-print-directory run </dev/null
	$(MAKE) --no-print-directory test LANES= </dev/null

# SOAK times the repetitions of make check, in guests GUEST_SOAK times, and what
# they saw written down. SOAK_ARGS picks: -in 'view v1,guest v2' -run RE.
soak:
	@$(OWN) go run ./test/soak/report -times $(SOAK) -guest-times $(GUEST_SOAK) -file docs/soak.json $(SOAK_ARGS)
	@$(MAKE) --no-print-directory remedies

# REMEDIES picks some: -run RE.
remedies: build
	@DEWAR_BIN=$(abspath $(BIN)) $(OWN) go run ./test/remedies $(REMEDIES)

bench: build
	$(OWN) go run ./test/bench -bin $(BIN) -json docs/bench.json -doc docs/performance.md
	@$(MAKE) --no-print-directory sim

# SIM_ARGS: see test/sim.
sim:
	go run ./test/sim $(SIM_ARGS)

fuzz:
	@bash test/fuzz.sh $(FUZZTIME)

# DIST_ARGS: see packaging/dist.sh.
dist:
	packaging/dist.sh $(DIST_ARGS)

clean:
	rm -rf $(BIN) dist
