# raftkv. `make up` starts a local cluster, `make test` tests it.

GO      ?= go
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
COMMIT  ?= $(shell git rev-parse --short=12 HEAD 2>/dev/null)
DATE    ?= $(shell git log -1 --format=%cs 2>/dev/null)
LDFLAGS  = -X main.version=$(VERSION) -X main.commit=$(COMMIT) -X main.date=$(DATE)
BIN      = .build/raftkv

.PHONY: help build install package up down test-tools test test-all test-long vuln lint docs fuzz sim sim-module mutants playground faults bench bench-sharding bench-logfilter bench-trace clean

help: ## list the targets
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed 's/:.*## /\t/' | expand -t 16

build: ## build the program into .build/
	@[ -x $(BIN) ] || echo 'The first build downloads and compiles all dependencies: about three minutes on two cores.'
	@mkdir -p .build
	$(GO) build -ldflags '$(LDFLAGS)' -o .build/ ./cmd/...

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
	GOOS= GOARCH= CGO_ENABLED=0 $(GO) run -trimpath ./kv/ui/playground '$(WORK)/browser.wasm' '$(WORK)/unoptimized.wasm' '$(WORK)/playground.html'

# Man pages and completion come from programs for this machine, whatever the others are for.
PREFIX ?= /usr/local
TO      = $(DESTDIR)$(PREFIX)
STATIC  = CGO_ENABLED=0 $(GO) build -trimpath -buildvcs=false -ldflags '-s -w $(LDFLAGS)'
install: playground ## install the programs, the simulator, the playground, man pages, completion and a systemd unit into PREFIX (/usr/local)
	@mkdir -p '$(WORK)/host' '$(TO)/bin' '$(TO)/lib/raftkv' '$(TO)/share/doc/raftkv'
	$(STATIC) -o '$(TO)/bin/' ./cmd/...
	@cp '$(TO)/bin/raftkv' '$(TO)/bin/logfilter' '$(WORK)/host/' # Go need not link them again if they are for this machine
	@GOOS= GOARCH= $(STATIC) -o '$(WORK)/host/' ./cmd/...
	@install -m 644 '$(WORK)/raftkv-sim.wasm' '$(TO)/lib/raftkv/'
	@cp -R LICENSE docs/* '$(WORK)/playground.html' '$(TO)/share/doc/raftkv/'
	@sed 's|](docs/|](|g' README.md >'$(TO)/share/doc/raftkv/README.md'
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

# Tests use the programs in .build. Go answers for packages that have not changed since they passed, but
# not for those that start processes, which it knows nothing of: they ask for RAFTKV_TEST_RUN. The race
# detector would let each process wait for a second at its end. `make lint` runs go vet, so tests need not.
ARTIFACTS = .build/artifacts
test test-long: export RAFTKV_TEST_RUN := $(shell date +%s)
test test-long: export RAFTKV_TEST_PROGRAMS = $(CURDIR)/.build
test test-long: export RAPID_SEED = $(SEED)
test-long: export GORACE = suppressions=$(CURDIR)/tests/race/suppressions.txt atexit_sleep_ms=0

# With the flags of the packages, Go compiles the code once for the programs, the tests, the linter and `make package`.
build test test-long lint: export CGO_ENABLED = 0
build test test-long lint: export GOFLAGS := $(shell $(GO) env GOFLAGS) -trimpath

test: build ## run the unit tests and some clusters, the first time in about 3 minutes; it needs only Go
	@$(GO) run ./tests/summary '`make test-long` runs the rest: more faults, the race detector, the simulator, a browser and redis-server.' \
	  sh tests/long/run.sh short $(GO) -timeout 15m

test-all: test test-long ## run `make test`, then `make test-long`

test-tools: # what the long tests need besides Go
	@sh tests/setup.sh libraries

test-long: test-tools build playground ## run every test at full length, in about an hour; as root it installs missing programs
	@mkdir -p $(ARTIFACTS)
	@$(GO) run ./tests/summary '' sh tests/long/run.sh long $(GO) -count=1 -timeout 80m -artifacts -outputdir $(CURDIR)/$(ARTIFACTS)
	@sh .ci/vuln.sh || [ $$? = 2 ] # without internet it says that nothing was checked

vuln: ## look for known vulnerabilities with govulncheck, in the database VULNDB or Go's own
	@sh .ci/vuln.sh

lint: ## check what is new since the first release with golangci-lint
	@sh .ci/lint.sh

docs: ## write docs/reference from the code
	$(GO) test -count=1 -run '^TestReference' ./cmd/raftkv ./cmd/logfilter ./tests/reference -update

FUZZTIME ?= 30s
fuzz: ## fuzz the parsers, FUZZTIME each
	@$(GO) list ./... | while read p; do \
	  for f in $$($(GO) test -list '^Fuzz' $$p | grep ^Fuzz); do \
	    echo "$$p $$f"; $(GO) test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) $$p || exit 1; \
	  done; done

SEEDS  ?= 100
SEED   ?= 1
LENGTH ?= 30s
UNSAFE ?=
sim: build sim-module ## check SEEDS simulated clusters from SEED on, for LENGTH of virtual time each; UNSAFE plants a bug
	@$(BIN) sim --seed $(SEED) --seeds $(SEEDS) --for $(LENGTH) --unsafe '$(UNSAFE)' --out $(ARTIFACTS)/sim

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

bench: build ## compare with other stores on this machine; about three quarters of an hour
	cd tests/bench && $(GO) run . -raftkv ../../$(BIN)

# BENCH=-quick shortens it to about 3 minutes, BENCH="hotspot cost" answers two questions alone.
bench-sharding: build ## measure what sharding brings and costs, beside Redis Cluster's resharding; about 13 minutes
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
