package guard

import "syscall"

// awaitHandlers waits for threads that have taken a signal, and were preempted before they told the runtime. The call signals each
// thread, which answers only after its present handler. It does nothing in a program with cgo.
func awaitHandlers() { _, _, _ = syscall.AllThreadsSyscall(syscall.SYS_GETPID, 0, 0, 0) }
