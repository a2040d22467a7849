// Package scenario runs fault-injection tests that are written as text. docs/fault-tests.md describes the language.
//
// One interpreter serves real processes and the simulator. It is ordinary Go code that sleeps and dials: it reaches nodes
// through their Redis and HTTP ports, and their processes through a Cluster. In the simulator it runs inside the driver.
//
//	Parse         text to a Scenario, with all checks that need no cluster    parse.go, lines.go, typos.go
//	Start, Step   execute it one statement at a time; Run does all of them    run.go
//	Record.Judge  checks the history, outside the simulator                   result.go
//	Shrink        reduces a scenario that fails                               shrink.go
//	Result        has a Summary and an Explanation; also WriteJUnit           print.go
//
// Statements are in client.go (Redis commands), faults.go, value.go (conditions), control.go, admin.go and load.go.
// schedule.go converts the schedules of `raftkv check` and `raftkv sim`. No statement can run a program or name a file.
package scenario
