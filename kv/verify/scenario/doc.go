// Package scenario runs fault-injection tests that are written as text. docs/reference/scenarios.md describes the language.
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
//
// # Rare cases
//
//   - The checker still judges a command with "-> any". A value that lists nodes has commas.
//   - "meanwhile: kill $x" takes $x as it is now. after, when, and a wait, assert or repeat in the background see later assignments. A
//     scheduled fault, which has the form "after 2s: kill n1 for 1s seed 7", is skipped if its node is already dead.
//   - A fault at a step acts in any group unless the line names one. A fault of clients or steps without "once" causes only a warning if it
//     never fires.
//   - While a node is paused, beginning or ending another fault takes 2 s, because that node does not answer; it misses the change until
//     heal.
//   - Only start and heal restart a node that has crashed, and start only warns if its node is running.
//   - In the simulator a killed node normally also loses power, and so its unsynced writes. schedule.go has the exception.
package scenario
