package logline

// console.log is the output of a node that `raftkv up` started. It has no timestamps. It shows why a process ended that
// could not write to its log.
const (
	// ConsoleNext starts the separator between two processes. The time of the previous process's last output follows,
	// in RFC 3339.
	ConsoleNext = "-- another process; until then the last one had written: "
	// ConsoleRuns is in the line that a process writes when its log is open.
	ConsoleRuns = " runs; log: "
	// ConsoleContinues, formatted with a process ID, begins a console that was moved, deleted or truncated while that process ran.
	ConsoleContinues = "-- process %d continues its output here\n"
	// ConsoleError starts an error message of the program, as opposed to one of Go's runtime.
	ConsoleError = "raftkv: "
	// ConsoleInjected is the last line of a process that kills itself for a fault.
	ConsoleInjected = "an injected fault ends this process"
	// ConsolePoison begins the lines about an entry in which earlier processes died.
	ConsolePoison = "poison entry: "
	// ServesLater is in the line of a process that keeps running although it does not serve yet.
	ServesLater = "does not serve yet and goes on trying"
)
