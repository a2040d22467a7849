// Package eventlog is the structured log of a node: what it writes, how it is
// written, and how a line is read back.
//
// parse.go has the format of a line.
//
// A call formats its line and puts it into a bounded queue; a goroutine of the
// [Log] writes. A slow or hung disk therefore never holds up a caller (a log
// sink that blocks has frozen data paths elsewhere): when the queue is full the
// line is dropped, counted, and the count is logged as soon as lines flow again.
// Lines are not fsynced before Close, and what is queued when a process is
// killed is lost: the log explains a cluster, it is no part of its durability.
//
// Frequent lines go to a second file, the trace (trace.go), which under load is a sample (sample.go, idle.go). Lines that repeat are
// limited (limit.go), but votes, victories and alerts are never omitted.
//
// Five times a second a node checks whether it is more than half a second late, and logs that.
// So the log proves that a process was stopped, or that somebody set the clock.
package eventlog
