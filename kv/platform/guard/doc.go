// Package guard runs a command so that none of its processes outlives a deadline or the caller. `raftkv lock` uses it.
//
// The caller starts a second process of its own program, the guard, which starts the command:
//
//	caller (guard.go) --orders--> guard (serve.go) --> command --> its children (tree.go)
//	                  <--events--
//
// The guard is outside the caller's process group, so it goes on if that group is stopped or killed. It kills the command's
// processes when the deadline passes, or when the pipe of orders closes because the caller has died.
//
// Invariants:
//   - The guard exits only when all processes of the command have ended, or when the command has exited by itself, not by a
//     signal, before it was told to end. Only in that case do its background processes stay.
//   - Nobody changes the terminal's foreground group. If the caller has a controlling terminal, the command stays in the caller's
//     process group, so it shares input and Ctrl-C with a calling script or a pager. Otherwise it gets a group of its own.
//
// Limits:
//   - Work that another process does for the command, such as a container's or a remote shell's, is not found. Another user's
//     process cannot be signalled; the guard waits for it.
//   - On Linux the guard adopts orphans, so it finds every descendant. Elsewhere it reads the process table periodically, and misses
//     a process that both leaves its group and loses its parent between two readings. At a terminal it also takes for the command's
//     an orphan that appears in the caller's group.
//   - Except on Linux without cgo, PendingSignal misses a signal whose thread is preempted within the handler.
//   - If the guard is killed, the caller kills the processes that it can still find. If both are killed, only Linux kills the
//     command, and not its children.
package guard
