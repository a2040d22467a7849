package main

// Invariants:
//   - The long tier runs every test of every package. The lists below only choose a package's stage, and the tests that the race
//     detector and the other tiers repeat.
//   - Stages and their batches run one after the other, so that clusters in real time do not compete with tests that compute.

// A tier is the set of tests of one target of the Makefile.
type tier struct {
	long   bool   // use the build tag "long"
	hint   string // ends the report if all tests pass
	stages []stage
}

type stage struct {
	name    string
	batches []batch
}

// A batch is one call of `go test`. Its lists are separated by white space.
type batch struct {
	packages string // patterns, in the order in which the packages start
	except   string
	tests    string // empty: all
	race     bool
	parallel int // packages at a time; 0: one, and nothing is compiled while it runs
}

const (
	// The short tier must end within four minutes on two cores, compilation included.
	notShort = `./tests/... ./cmd/raftkv ./kv/node ./kv/admin/localcluster ./kv/admin/operate ./kv/ui/... ./kv/verify/livecheck
		./kv/verify/loadgen ./kv/verify/sim/...`

	// These run clusters in real time.
	realTime = productClusters + " ./tests/netns ./tests/..."
	// In these, concurrent code of the product also runs in the test's own process, where the race detector sees it.
	productClusters = `./kv/node ./cmd/raftkv ./tests/locks ./tests/watches ./kv/admin/localcluster ./kv/admin/operate ./kv/ui/console
		./kv/verify/livecheck ./kv/verify/loadgen`
	// These take all processors, or need a free one to meet the product's time limits.
	exclusive = `./tests/simulator ./tests/upgrade ./tests/packages ./tests/containers ./tests/native ./tests/limits ./tests/portable
		./tests/powercut ./tests/crowds`
	// The benchmarks are a module of their own.
	benchModule = "./tests/bench"

	// These mostly compute, and would take minutes with the race detector. It runs only their concurrentTests.
	computing = `./kv/replication/fsm ./kv/redis/collection ./kv/redis/execute ./kv/redis/script ./kv/redis/store ./kv/verify/history
		./kv/verify/sim/optimize ./kv/cluster/balancer/plan ./shard/controller`
)

var concurrentTests = batch{
	packages: "./kv/replication/fsm ./kv/redis/script ./kv/redis/store ./shard/controller", race: true, parallel: 2,
	tests: `TestDigestAtAnIndex TestImagesArePacedApart TestImagesBesideEntries TestReplayIsApply TestSnapshotBesideApply
		TestStateIsNeverAheadOfItsIndex TestRestoreWakesWatches TestCacheCountsTextsOnce TestShortScriptsPass
		TestShortScriptsNeedNoSlot TestLoaderRebuildsALargeStore TestViewNeverChanges TestCloneGoesItsOwnWay`,
}

var tiers = map[string]tier{
	"short": {
		hint: "`make test-long` runs the rest: more faults, the race detector, the simulator, a browser and redis-server.",
		stages: []stage{
			{"unit tests", []batch{
				{packages: "./kv/frontend/redisserver ./kv/replication/... ./...", except: notShort, parallel: 4},
				{packages: "./tests/reference ./tests/manual ./tests/course", parallel: 2},
			}},
			{"clusters", []batch{{packages: "./tests/moves ./tests/views ./tests/stored", parallel: 3}}},
		},
	},
	"gate": {long: true, stages: []stage{
		{"whole nodes and tools", []batch{
			{packages: "./kv/node"},
			{packages: "./tests/matrix", tests: "TestEveryFaultOfAClassIsInTheMatrix"},
			{packages: "./kv/ui/... ./kv/verify/sim/... ./tests/runner ./tests/ifheads", except: "./kv/ui/console", parallel: 2},
		}},
		{"race detector", []batch{
			{packages: "./kv/frontend/... ./kv/replication/... ./kv/client", except: computing, race: true, parallel: 2},
			concurrentTests,
		}},
		{"simulator", []batch{{
			packages: "./tests/simulator",
			tests:    "TestScenariosInTheSimulator TestReplicationRegressions TestPromotionWithoutGroupZero TestDefaultSearch",
		}}},
		{"comparison with redis-server", []batch{
			{packages: "./kv/redis/execute ./kv/redis/script ./kv/redis/command ./kv/admin/compare ./tests/semantics"},
		}},
		{"clusters", []batch{
			{packages: "./cmd/raftkv ./kv/admin/localcluster ./kv/admin/operate ./tests/cluster"},
			{packages: "./tests/simulator", tests: "TestScenariosOnProcesses TestCourseSample"},
			{packages: "./tests/manual", tests: "TestReadme"},
			{packages: "./tests/netns", tests: "TestSettingsOfThePage"},
			{packages: "./tests/page", tests: "TestPage"},
			{packages: "./tests/upgrade", tests: "TestUpgradeFromLastRelease"},
		}},
		{"the code for macOS", []batch{{packages: "./tests/portable", tests: "TestVetForMacOS"}}},
	}},
	"long": {long: true, stages: []stage{
		{"unit tests", []batch{
			{packages: "./...", except: realTime, parallel: 2},
			{packages: benchModule + "/..."},
		}},
		{"race detector", []batch{
			{packages: "./...", except: computing + " " + realTime, race: true, parallel: 2},
			concurrentTests,
		}},
		{"clusters with the race detector", []batch{{packages: productClusters, race: true, parallel: 2}}},
		{"clusters", []batch{{packages: realTime, except: exclusive + " " + benchModule + "/...", parallel: 2}}},
		{"one package at a time", []batch{{packages: exclusive}}},
	}},
}
