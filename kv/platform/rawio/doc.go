// Package rawio reads and writes sockets, and flushes files, without telling Go's scheduler, on Linux.
//
// A system call made in the usual way tells the scheduler before and after, because it
// may block. On a process that was idle, that also wakes the thread which looks for
// calls that do (sysmon), and this one then sleeps 20 us at a time for as long as
// something runs: for a process that is woken by each message that costs more than the
// message. Sockets in non-blocking mode never block, nor does a disk that the kernel
// waits for (Flusher), so none of it is needed.
//
// A write to a file may block, though it goes to the kernel's memory: a backup may have
// frozen the file system, or too much waits for the disk. Without the scheduler's knowledge
// the whole process would stand still with it. So files are written in the usual way.
package rawio
