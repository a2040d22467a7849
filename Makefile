# raftkv. `make up` starts a local cluster, `make test` tests it.

GO      ?= go
# VERSION replaces the number in kv/platform/release.
VERSION ?=
COMMIT  ?= $(shell git describe --always --dirty --abbrev=12 --exclude='*' 2>/dev/null)
DATE    ?= $(shell git log -1 --format=%cs 2>/dev/null)
LDFLAGS  = -X main.version=$(VERSION) -X main.commit=$(COMMIT) -X main.date=$(DATE)
BIN      = .build/raftkv

.PHONY: help build install package up down test-tools test test-gate test-all test-long vuln lint docs fuzz course sim sim-module mutants playground faults bench bench-sharding bench-logfilter bench-trace clean

help: ## list the targets
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed 's/:.*## /\t/' | expand -t 16

build: ## build the program into .build/
	@! $(GO) version | grep -qE ' go1\.(1?[0-9]|20)[. ]' || { echo 'raftkv needs Go 1.27: get it from https://go.dev/dl/'; exit 1; }
	@[ -x $(BIN) ] || echo 'The first build downloads and compiles all dependencies, which takes a while.'
	@mkdir -p .build
	GOGC=400 $(GO) build -ldflags '$(LDFLAGS)' -o .build/ ./cmd/...

# The folder for the simulator and the playground. `make package` uses a temporary one.
WORK = .build

# The simulator's WebAssembly module. It is no part of `build`, which would take twice as long.
sim-module: ## build the module that `raftkv sim` needs into .build/
	GOOS=wasip1 GOARCH=wasm GOGC=400 $(GO) build -trimpath -buildvcs=false -buildmode=c-shared -ldflags '-s -w' \
	  -o '$(WORK)/unoptimized.wasm' ./kv/ui/playground/module
	GOOS= GOARCH= $(GO) run ./kv/verify/sim/optimize '$(WORK)/unoptimized.wasm' '$(WORK)/raftkv-sim.wasm'

playground: sim-module ## build .build/playground.html, a simulated cluster that needs only a browser
	GOOS=wasip1 GOARCH=wasm $(GO) build -trimpath -buildvcs=false -buildmode=c-shared -ldflags '-s -w' \
	  -o '$(WORK)/browser.wasm' ./kv/verify/sim/browser
	@GO='$(GO)' sh .ci/package/notices.sh playground >'$(WORK)/playground.notices'
	GOOS= GOARCH= CGO_ENABLED=0 $(GO) run -trimpath ./kv/ui/playground '$(WORK)/browser.wasm' '$(WORK)/unoptimized.wasm' \
	  '$(WORK)/playground.notices' '$(WORK)/playground.html'

# Man pages and completion come from programs for this machine, whatever the others are for.
PREFIX ?= /usr/local
TO      = $(DESTDIR)$(PREFIX)
STATIC  = CGO_ENABLED=0 $(GO) build -trimpath -buildvcs=false -ldflags '-s -w $(LDFLAGS)'
install: playground ## install the programs, the simulator, the playground, man pages, completion and a systemd unit into PREFIX (/usr/local)
	@rm -rf '$(WORK)/host' # macOS kills a program that was overwritten in place after it had run
	@mkdir -p '$(WORK)/host' '$(TO)/bin' '$(TO)/lib/raftkv' '$(TO)/share/doc/raftkv'
	$(STATIC) -o '$(TO)/bin/' ./cmd/...
	@cp '$(TO)/bin/raftkv' '$(TO)/bin/logfilter' '$(WORK)/host/' # Go need not link them again if they are for this machine
	@GOOS= GOARCH= $(STATIC) -o '$(WORK)/host/' ./cmd/...
	@install -m 644 '$(WORK)/raftkv-sim.wasm' '$(TO)/lib/raftkv/'
	@cp LICENSE '$(WORK)/playground.html' '$(TO)/share/doc/raftkv/'
	@GO='$(GO)' sh .ci/package/notices.sh programs playground >'$(TO)/share/doc/raftkv/NOTICES'
	@sh .ci/package/pages.sh '$(TO)/share/doc/raftkv'
	@sh .ci/package/manual.sh '$(WORK)/host' '$(TO)/share'
	@if [ "$$($(GO) env GOOS)" = linux ]; then mkdir -p '$(TO)/lib/systemd/system' && \
	  sed 's|=/usr/bin/|=$(PREFIX)/bin/|' docs/deploying/raftkv.service >'$(TO)/lib/systemd/system/raftkv.service'; fi

package: ## build .deb, .rpm and tar files into .build/packages; PLATFORMS=linux/amd64 builds one platform's
	@rm -rf .build/packages # of another version
	@sh .ci/package/build.sh $(PLATFORMS)

up: build ## start three nodes and three groups on this machine; Ctrl-C stops them
	@$(BIN) up

down: build ## stop a cluster that was started with `raftkv up --detach`
	@$(BIN) down

# Tests use the programs in .build. The race detector would let each process wait for a second at its end.
TESTS = test test-gate test-long
$(TESTS): export RAFTKV_TEST_PROGRAMS = $(CURDIR)/.build
$(TESTS): export RAPID_SEED = $(SEED)
$(TESTS): export GORACE = suppressions="$(CURDIR)/tests/race/suppressions.txt" atexit_sleep_ms=0

# With the flags of the packages, Go compiles the code once for the programs, the tests, the linter and `make package`.
build lint $(TESTS): export CGO_ENABLED = 0
build lint $(TESTS): export GOFLAGS := $(shell $(GO) env GOFLAGS) -trimpath

test: build ## run the unit tests and some clusters; it needs only Go
	@$(GO) run ./tests/runner short

test-gate: build sim-module ## run the long tests that .ci/run demands of every change; as root it installs missing programs
	@sh tests/setup.sh
	@$(GO) run ./tests/runner gate

test-all: test test-long ## run `make test`, then `make test-long`

test-tools: # what the long tests need besides Go
	@sh tests/setup.sh libraries

PACKAGES =
SHARD   ?=
test-long: test-tools build playground ## run or resume every test, a part such as SHARD=2/6, or PACKAGES; as root it installs missing programs
	@$(GO) run ./tests/runner -shard='$(SHARD)' long $(PACKAGES)

vuln: ## look for known vulnerabilities with govulncheck, in the database VULNDB or Go's own
	@sh .ci/vuln.sh

lint: ## check what is new since the first release with golangci-lint, ESLint and tsc
	@sh .ci/lint.sh

docs: ## write docs/reference from the code
	$(GO) test -count=1 -run '^TestReference' ./cmd/raftkv ./cmd/logfilter ./tests/reference -update

.PHONY: test-recipes
test-recipes: ## name the missing steps of a new Redis command, fault or node flag (see CONTRIBUTING.md)
	@$(GO) test -run '^Test(Every(Command|Fault|NodeFlag)|Reference)' ./kv/redis/command ./kv/redis/execute ./kv/frontend/pubsub \
	  ./kv/frontend/redisserver ./kv/replication/faultinject ./kv/admin/operate ./kv/verify/check ./kv/verify/processfault \
	  ./tests/matrix ./tests/reference ./cmd/raftkv

.PHONY: pictures
pictures: build ## record the manual's pictures of the page again; it needs Chromium
	$(GO) run ./tests/page/pictures

FUZZTIME ?= 30s
fuzz: ## fuzz the parsers, FUZZTIME each
	@$(GO) list ./... | while read p; do \
	  for f in $$($(GO) test -list '^Fuzz' $$p | grep ^Fuzz); do \
	    echo "$$p $$f"; $(GO) test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) $$p || exit 1; \
	  done; done

ARTIFACTS = .build/artifacts
SEEDS  ?= 100
SEED   ?= 1
LENGTH ?= 30s
UNSAFE ?=
sim: build sim-module ## check SEEDS simulated clusters from SEED on, for LENGTH of virtual time each; UNSAFE plants a bug
	@$(BIN) sim --seed $(SEED) --seeds $(SEEDS) --for $(LENGTH) --unsafe '$(UNSAFE)' --out $(ARTIFACTS)/sim

# The scenarios mostly wait for timeouts, so more of them run at a time than two cores would suggest.
LAB    ?=
JOBS   ?= 4
COURSE  = $(sort $(wildcard tests/course/$(shell echo '$(LAB)' | tr a-d A-D)*.scenario))
course: build ## run the counterparts of the 6.5840 lab tests, JOBS at a time; LAB=3 or LAB=3B selects, UNSAFE plants a bug
	$(if $(COURSE),,$(error there is no lab $(LAB): choose 3, 4, 5, or one of the parts 3A-3D, 4A-4C and 5A-5C))
	@$(BIN) run --jobs $(JOBS) --unsafe '$(UNSAFE)' --out $(ARTIFACTS)/course $(COURSE)

MUTANTS ?= tests/mutants/patches
SECONDS_EACH ?= 600
mutants: build ## plant each bug of the folder MUTANTS in a copy of the tree, and print how soon `make sim` finds it
	@sh tests/mutants/run.sh $(SECONDS_EACH) $(MUTANTS)/*.patch

DURATION  ?= 20m
WORKLOADS ?= all
FAULTS    ?= all
GROUPS    ?= 1,3
PORT      ?= 24000
faults: build ## run every workload under every fault on real processes, for DURATION; WORKLOADS, FAULTS, GROUPS and SEED choose
	@$(GO) build -o .build/faults-matrix ./tests/matrix
	@.build/faults-matrix -raftkv $(BIN) -duration $(DURATION) -seed $(SEED) -workloads '$(WORKLOADS)' -faults '$(FAULTS)' -groups '$(GROUPS)' -port $(PORT) -unsafe '$(UNSAFE)'

bench: build ## compare with other stores on this machine
	cd tests/bench && $(GO) run . -raftkv ../../$(BIN)

# BENCH=-quick shortens it, BENCH="hotspot cost" answers two questions alone.
bench-sharding: build ## measure what sharding brings and costs, beside Redis Cluster's resharding
	cd tests/bench && $(GO) run . sharding $(BENCH) -raftkv ../../$(BIN)

# STREAMGB gigabytes go through a pipe at last, to see what memory that takes.
LOGMB ?= 2048
STREAMGB ?= 0
bench-logfilter: build ## compare logfilter with grep, jq and lnav on LOGMB megabytes of logs, and on text
	$(GO) run ./tests/logbench -raftkv $(BIN) -logfilter .build/logfilter -mb $(LOGMB) -stream-gb $(STREAMGB)

bench-trace: build ## what the trace of messages and entries costs, sampled and of every entry
	RAFTKV=$(BIN) sh tests/bench/tracecost.sh

clean: ## remove what was built
	rm -rf .build
