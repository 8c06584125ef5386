# make            build static programs in bin/
# make run        build, then show a cluster recovering from a lost agent and a bad update
# make test       run the quick tests, and print how many are left to make check
# make ci         run what CI runs, and print what is left to make check
# make ci-PART    run one part of make ci: lint, quick, units, suites, host, cluster or simulation
# make check      run every check; required before a release
# make readme     run the README's commands in a minimal Debian, as root and as an ordinary user
# make lint       check Python and shell files
# make test-vm    run the tests that need other kernels, in guests
# make soak       run the long repetitions
# make bench      measure Dewar and its peers; writes docs/contributing/benchmarks.md and docs/contributing/bench.json
# make sim        run the scheduler's leader and store with 10,000 simulated agents
# make fuzz       run each fuzz test for FUZZTIME
# make dist       build the installable packages in dist/

BIN      ?= bin
FUZZTIME ?= 60s
SOAK     ?= 10
GUEST_SOAK ?= 1

# The tag of the commit, or else the number in the tree and the commit.
NUMBER   = $(shell sed -n 's/^const Number = "\(.*\)"$$/\1/p' internal/release/release.go)
TAG      = $(shell git describe --tags --exact-match --match 'v[0-9]*' --dirty 2>/dev/null)
HASH     = $(shell git describe --always --exclude '*' --abbrev=7 --dirty 2>/dev/null)
VERSION ?= $(or $(TAG),$(NUMBER)$(addprefix +,$(HASH)))

STATICCHECK = honnef.co/go/tools/cmd/staticcheck@v0.8.2
GOVULNCHECK = golang.org/x/vuln/cmd/govulncheck@v1.9.0

COMMIT  ?= $(shell git rev-parse HEAD 2>/dev/null)
DATE    ?= $(shell TZ=UTC git log -1 --date=format-local:%Y-%m-%dT%H:%M:%SZ --format=%cd 2>/dev/null)
LINK     = -s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT) -X main.date=$(DATE)

# Programs, tests and checks share these flags, so that each package is compiled once, and once
# more with the race detector. With PURE, CGO_ENABLED=1 and 0 compile the same code.
# Programs and test binaries are stripped, so debug information would only cost time (9%).
# test/support/programs/build.go builds the programs for tests with the same flags.
PURE = netgo,osusergo

# The compiler, the linker and vet collect garbage only near this limit, which saves a fifth of their
# CPU time. In the environment, these variables would also reach the tests.
TOOLEXEC = -toolexec=env GOGC=off GOMEMLIMIT=512MiB
export GOFLAGS := $(strip $(GOFLAGS) -trimpath -buildvcs=false -tags=$(PURE) -gcflags=all=-dwarf=false "$(TOOLEXEC)")

# Go 1.21 and newer fetch the toolchain that go.mod names. If that fails, use the installed one.
ifeq ($(shell command -v go >/dev/null && ! go version >/dev/null && echo failed),failed)
$(info trying the installed Go instead)
export GOTOOLCHAIN := local
endif
GO_VERSION   = $$(go env GOVERSION)
GO_TOOLCHAIN = $(shell sed -n 's/^toolchain //p' go.mod)

BUILD = CGO_ENABLED=0 go build -ldflags '$(LINK)'

BUILD_CONTAINER = CGO_ENABLED=1 go build -ldflags '$(LINK) -linkmode external -extldflags -static'

# Succeeds if the static C library, and the libraries that follow, are installed. Distributions
# other than Debian package them apart from their headers.
LINK_STATIC = echo 'int main(void) { return 0; }' | $$(go env CC) -static -x c -o /dev/null -

# Runs a command in new cgroups, and fails if it leaks any.
OWN = go run ./test/cmd/newgroups --

.DEFAULT_GOAL = build
.PHONY: build go container run test ci ci-lint ci-quick check fmt vet staticcheck lint test-vm vuln lanes readme soak bench sim fuzz dist clean

build: go
	@mkdir -p $(BIN)
	@echo "building Dewar's programs into $(BIN)/; the first build downloads and compiles the dependencies, which takes a few minutes"
	@$(BUILD) -o $(BIN)/ ./cmd/...
	@$(MAKE) --no-print-directory container

go:
	@command -v go >/dev/null && go list -m >/dev/null || { \
		echo "Go 1.26 or later is required: install it from https://go.dev/dl and add its bin directory to PATH"; exit 1; }
	@version="$(GO_VERSION)"; \
	if ! printf '%s\n' $(GO_TOOLCHAIN) "$$version" | sort -V -c 2>/dev/null; then \
		echo "warning: built with $$version, Dewar lacks the security fixes of $(GO_TOOLCHAIN); install the latest Go from https://go.dev/dl" >&2; \
	fi

# The only program that uses cgo, for tasks with isolation. It is static because its init runs
# in root file systems that have a different C library, or none.
container:
	@mkdir -p $(BIN)
	@if ! $(LINK_STATIC) 2>/dev/null; then \
		echo "$(BIN)/dewar-container was not built: it requires gcc and a static C library (Debian: gcc, libc6-dev; RHEL: gcc, glibc-static); tasks with isolation will not start"; \
		rm -f $(BIN)/dewar-container; exit 0; \
	fi; \
	tags=$(PURE); \
	if libs=$$(pkg-config --libs libseccomp 2>/dev/null) && $(LINK_STATIC) $$libs 2>/dev/null; then tags=$$tags,seccomp; else \
		echo "$(BIN)/dewar-container is built without seccomp, which requires pkg-config and a static libseccomp (Debian: libseccomp-dev): tasks with isolation must set seccomp: none"; \
	fi; \
	$(BUILD_CONTAINER) -tags $$tags -o $(BIN)/ ./cmd/dewar-container

run: build
	@$(BIN)/dewar local --demo examples/jobs.yaml

# LANES holds the flags of test/cmd/lanes. If it is empty, every lane runs. PACKAGES defaults to ./...
LANES = -short -race=false
test: go
	$(OWN) go run ./test/cmd/lanes $(LANES) $(PACKAGES)

# The summary of the lanes is repeated at the end, because it says what is left to make check.
ci: ci-lint ci-quick
	@summary=$$(mktemp) && trap 'rm -f "$$summary"' EXIT && \
	$(MAKE) --no-print-directory test LANES="-ci -summary $$summary" </dev/null && \
	echo "make ci: ok" && cat "$$summary" && echo "  make readme and make vuln"

# The parts of make ci, for parallel jobs. test/cmd/lanes/parts.go divides the packages.
ci-lint: fmt vet staticcheck lint
ci-quick:
	@$(MAKE) --no-print-directory test </dev/null
ci-%:
	@$(MAKE) --no-print-directory test LANES="-ci -part $*" </dev/null

# The last line has the result of vuln, which also succeeds if it could check nothing.
check: fmt vet staticcheck lint lanes readme
	@result=$$($(VULN)) && echo "make check: ok; $$result"

fmt:
	@bad=$$(gofmt -l .); if [ -n "$$bad" ]; then echo "not formatted (run gofmt -w .): $$bad"; exit 1; fi

# The directories with files that only these tags select.
OTHER_TAGS = crashpoints,seccomp
TAGGED     = $(sort $(dir $(shell grep -rlE --include='*.go' '^//go:build .*(crashpoints|seccomp)' .)))

# With the tags on its command line, go vet would analyze every dependency again.
vet:
	go vet ./...
	GOFLAGS='$(GOFLAGS) -tags=$(PURE),$(OTHER_TAGS)' go vet $(TAGGED)

# Collecting garbage less often saves a quarter of its CPU time.
staticcheck: export GOGC = 400
staticcheck:
	@go run $(STATICCHECK) -version || { echo "staticcheck could not be fetched or built; the Go module proxy must be reachable"; exit 1; }
	go run $(STATICCHECK) ./...

# Files that exist at this commit are exempt.
LINT_BASE = 0c739e7db14cb98ce55c500f7642cdb159b78e1f
lint:
	@bash test/cmd/lint.sh $(LINT_BASE)

test-vm:
	go run ./test/cmd/lanes -lanes v2,v1,hybrid,user-v2,systemd,user-systemd

# A known vulnerability is an error; an unreachable database is only reported.
VULN = bash test/cmd/vuln.sh $(GOVULNCHECK)
vuln:
	@$(VULN)

lanes:
	$(MAKE) --no-print-directory test LANES= </dev/null

# It follows the lanes, which have compiled most of what it runs.
readme:
	@bash test/cmd/fresh.sh $(PACKAGES)

# Multiplies the repetitions of make check by SOAK (GUEST_SOAK in guests) and prints the
# results. SOAK_ARGS selects tests: -in 'view v1,guest v2' -run RE.
soak:
	@$(OWN) go run ./test/cmd/soakreport -times $(SOAK) -guest-times $(GUEST_SOAK) $(SOAK_ARGS)
	DEWAR_SOAK=1 $(OWN) go run ./test/cmd/lanes -lanes released

# NOMAD is a Nomad binary and BASELINE the bin directory of another build, to compare with.
# ONLY selects measurements with a regular expression. BENCH_ARGS: see test/cmd/bench.
bench: build
	$(OWN) go run ./test/cmd/bench -bin $(BIN) -nomad '$(NOMAD)' -baseline '$(BASELINE)' -only '$(ONLY)' \
		-json docs/contributing/bench.json -doc docs/contributing/benchmarks.md $(BENCH_ARGS)
	$(if $(ONLY),,@$(MAKE) --no-print-directory sim)

# SIM_ARGS: see test/cmd/scalebench.
sim:
	go run ./test/cmd/scalebench $(SIM_ARGS)

fuzz:
	@bash test/cmd/fuzz.sh $(FUZZTIME)

# DIST_ARGS: see packaging/dist.sh.
dist: go
	packaging/dist.sh $(DIST_ARGS)

clean:
	rm -rf $(BIN) dist
