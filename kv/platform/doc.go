// Package platform holds utilities for sockets, timers, files, memory, logging and formatting. They know nothing of
// Redis, Raft or clusters.
//
//	eventlog, logline   the structured log; the texts that logfilter knows
//	rawio, diskfile     fast paths for sockets and disks; atomic replacement of files
//	descriptor          inherited file descriptors, and paths such as /dev/fd/3
//	timing, memory      periodic work and batching delays; memory use and garbage collection
//	humanize, sanitize  numbers for people; escaping of untrusted text
//	spelling, manpage   suggestions for misspelt words; man pages
//	guard               runs a command whose processes must end by a deadline
//	release             the version number
//	sorted              sorted sets in memory
//	probe, nettest      the simulator's hooks; connections for tests
//
// Begin with eventlog.
package platform
