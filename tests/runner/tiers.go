package main

// Invariants:
//   - The long tier runs every test of every package. The lists below only choose a package's batch, and the tests that the race
//     detector and the other tiers repeat.
//   - Batches run one after the other, so that clusters in real time do not compete with tests that compute.
//   - A package that depends on the speed of the machine is a batch of its own.

import "slices"

// A tier is the set of tests of one target of the Makefile.
type tier struct {
	long      bool   // use the build tag "long"
	resumable bool   // keep the results of each commit; other tiers never reuse a result
	hint      string // ends the report if all tests pass
	batches   []batch
}

// A batch is one call of `go test`. Its lists are separated by white space.
type batch struct {
	name     string // unique in its tier, and valid as a file name
	minutes  int    // an estimate for two cores, which only balances the shards
	packages string // patterns, in the order in which the packages start
	except   string
	tests    string // empty: all
	skip     string // tests that another batch runs
	race     bool
	parallel int // packages at a time; 0: one, and nothing is compiled while it runs
}

const (
	// The short tier must end within four minutes on two cores, compilation included.
	notShort = `./tests/... ./cmd/raftkv ./kv/node ./kv/admin/localcluster ./kv/admin/operate ./kv/ui/... ./kv/verify/livecheck
		./kv/verify/loadgen ./kv/verify/sim/...`

	// These run clusters.
	clusters = productClusters + " ./tests/..."
	// In these, concurrent code of the product also runs in the test's own process, where the race detector sees it.
	productClusters = `./kv/node ./cmd/raftkv ./tests/locks ./tests/watches ./kv/admin/localcluster ./kv/admin/operate ` + clientTools
	clientTools     = "./kv/ui/console ./kv/verify/livecheck ./kv/verify/loadgen"
	faultTests      = "./tests/faults ./tests/recovery ./tests/groups"
	// The benchmarks are a module of their own.
	benchModule = "./tests/bench"

	// These mostly compute, and would take minutes with the race detector. It runs only their concurrentTests.
	computing = `./kv/replication/fsm ./kv/redis/collection ./kv/redis/execute ./kv/redis/script ./kv/redis/store ./kv/verify/history
		./kv/verify/sim/optimize ./kv/cluster/balancer/plan ./shard/controller`

	// The longest tests of tests/simulator, which would not fit one shard with the others.
	simulatedSearches = "TestFindsEveryPlantedBug TestReachesEveryRareState"
	simulatedCourse   = "TestCourseInTheSimulator TestCourseFindsPlantedBugs"
	simulatedPairs    = "TestFaultPairs"
)

var concurrentTests = batch{
	name: "race-computing", minutes: 2, race: true, parallel: 2,
	packages: "./kv/replication/fsm ./kv/redis/script ./kv/redis/store ./shard/controller",
	tests: `TestDigestAtAnIndex TestImagesArePacedApart TestImagesBesideEntries TestReplayIsApply TestSnapshotBesideApply
		TestStateIsNeverAheadOfItsIndex TestRestoreWakesWatches TestCacheCountsTextsOnce TestShortScriptsPass
		TestShortScriptsNeedNoSlot TestLoaderRebuildsALargeStore TestViewNeverChanges TestCloneGoesItsOwnWay`,
}

var tiers = map[string]tier{
	"short": {
		hint: "`make test-long` runs the rest: more faults, the race detector, the simulator, a browser and redis-server.",
		batches: []batch{
			{name: "unit", packages: "./kv/frontend/redisserver ./kv/replication/... ./...", except: notShort, parallel: 4},
			{name: "manual", packages: "./tests/reference/... ./tests/manual ./tests/course", parallel: 2},
			{name: "clusters", packages: "./tests/moves ./tests/views ./tests/stored", parallel: 3},
		},
	},
	"gate": {long: true, batches: []batch{
		{name: "nodes", packages: "./kv/node"},
		{name: "matrix", packages: "./tests/matrix", tests: "TestEveryFaultOfAClassIsInTheMatrix"},
		{name: "tools", packages: "./kv/ui/... ./kv/verify/sim/... ./tests/runner ./tests/ifheads", except: clientTools, parallel: 2},
		{name: "race", packages: "./kv/frontend/... ./kv/replication/... ./kv/client", except: computing, race: true, parallel: 2},
		concurrentTests,
		{
			name: "simulator", packages: "./tests/simulator",
			tests: `TestScenariosInTheSimulator TestReplicationRegressions TestPromotionWithoutGroupZero TestDefaultSearch
				TestFrozenLeaderWithoutSuccessor`,
		},
		{name: "redis-server", packages: "./kv/redis/execute ./kv/redis/script ./kv/redis/command ./kv/admin/compare ./tests/semantics"},
		{name: "commands", packages: "./cmd/raftkv ./kv/admin/localcluster ./kv/admin/operate ./tests/cluster"},
		{name: "faults", packages: faultTests + " " + clientTools, parallel: 2},
		{name: "scenarios", packages: "./tests/scenarios", tests: "TestScenariosOnProcesses TestCourseSample"},
		{name: "readme", packages: "./tests/manual", tests: "TestReadme"},
		{name: "netns", packages: "./tests/netns", tests: "TestSettingsOfThePage"},
		{name: "page", packages: "./tests/page", tests: "TestPage"},
		{name: "upgrade", packages: "./tests/upgrade", tests: "TestUpgradeFromLastRelease"},
		{name: "macos", packages: "./tests/portable", tests: "TestVetForMacOS"},
	}},
	"long": {long: true, resumable: true, batches: slices.Concat(
		[]batch{
			{name: "unit", minutes: 8, packages: "./...", except: clusters, parallel: 2},
			{name: "race", minutes: 10, packages: "./...", except: computing + " " + clusters, race: true, parallel: 2},
			concurrentTests,
			{name: "race-clusters", minutes: 11, packages: productClusters, race: true, parallel: 2},
		},
		namedClusters,
		[]batch{{name: "other-clusters", minutes: 6, packages: clusters, except: packagesIn(namedClusters), parallel: 2}},
	)},
}

// namedClusters are the batches of the long tier that name their packages. A new package under tests/ joins "other-clusters".
var namedClusters = []batch{
	{name: "bench", minutes: 2, packages: benchModule + "/..."},
	{name: "nodes", minutes: 4, packages: productClusters, parallel: 2},
	{name: "faults", minutes: 6, packages: faultTests + " ./tests/backup ./tests/check", parallel: 2},
	{name: "program", minutes: 9, packages: "./tests/netns ./tests/program ./tests/manual", parallel: 2},
	{name: "views", minutes: 3, packages: "./tests/stage ./tests/views", parallel: 2},

	// These run in virtual time, so a busy machine only makes them slower.
	{name: "simulator", minutes: 8, packages: "./tests/simulator", skip: simulatedSearches + " " + simulatedCourse + " " + simulatedPairs},
	{name: "simulator-pairs", minutes: 14, packages: "./tests/simulator", tests: simulatedPairs},
	{name: "simulator-searches", minutes: 10, packages: "./tests/simulator", tests: simulatedSearches},
	{name: "simulator-course", minutes: 6, packages: "./tests/simulator", tests: simulatedCourse},
	{name: "native", minutes: 3, packages: "./tests/native"},

	// These take all processors, or need a free one to meet their time limits.
	{name: "scenarios", minutes: 8, packages: "./tests/scenarios"},
	{name: "timelimits", minutes: 2, packages: "./tests/timelimits"},
	{name: "crowds", minutes: 4, packages: "./tests/crowds"},
	{name: "page", minutes: 18, packages: "./tests/page"},
	{name: "limits", minutes: 12, packages: "./tests/limits"},
	{name: "powercut", minutes: 3, packages: "./tests/powercut"},
	{name: "portable", minutes: 8, packages: "./tests/portable"},
	{name: "upgrade", minutes: 7, packages: "./tests/upgrade"},
	{name: "packages", minutes: 4, packages: "./tests/packages"},
	{name: "containers", minutes: 5, packages: "./tests/containers"},
}

func packagesIn(batches []batch) (patterns string) {
	for _, b := range batches {
		patterns += " " + b.packages
	}
	return patterns
}
