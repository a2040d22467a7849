package page

import (
	"context"

	"raftkv/kv/admin/logreport"
	"raftkv/kv/admin/slowmotion"
	"raftkv/kv/admin/summary"
	"raftkv/kv/wire"
)

// Backend supplies the page's data and performs its actions. Its methods must be safe for concurrent use. Its errors
// are shown to the user, and should say what to do instead.
type Backend interface {
	// Follow calls show with the scene several times a second until ctx ends or show fails. The
	// first scene has all that is remembered, the others what is new.
	Follow(ctx context.Context, show func(*summary.Scene) error) error
	// Press breaks what a button says, or undoes it.
	Press(ctx context.Context, button string) error
	// Traffic switches the load whose answers are checked.
	Traffic(ctx context.Context, on bool) error
	// Command executes a line of the console, a Redis command or one of raftkv's, and returns
	// what it printed. An answer that is an error of the store's is no error here.
	Command(ctx context.Context, line string) (string, error)
	// Complete completes the last word of such a line, and lists what it could be.
	Complete(line string) (completed string, choices []string)
	// Film shows in slow motion how a group got another leader, in the gap that ended at a time in
	// Unix ms.
	Film(ctx context.Context, group uint32, toMS int64) (slowmotion.Film, error)
	// Write executes a command that writes, and shows the way that it took to the disks.
	Write(ctx context.Context, line string) (string, slowmotion.Film, error)
	// Entries returns up to count entries of a group's log on one node, starting at an index.
	Entries(ctx context.Context, node string, group uint32, from uint64, count int) (wire.Entries, error)
	// Replicas returns the state and the newest entries of a group's replicas, as far as their nodes answer.
	Replicas(ctx context.Context, group uint32) []wire.Entries
	// LogReport returns logfilter's output for the nodes' logs.
	LogReport(logreport.Query) (logreport.Report, error)
	// Load returns the slots' heat over time, and the hot keys.
	Load(ctx context.Context) (summary.Load, error)
}
