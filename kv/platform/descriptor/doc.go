// Package descriptor handles the file descriptors that a process inherits from its caller.
//
// A user can name one wherever a file is expected: as /dev/fd/3, /dev/stdin or <(command), or by a symbolic link. Such a name
// differs from other paths in three ways:
//
//   - If the caller has not passed the descriptor, the name means a file that the process has opened for itself. On Linux the Go
//     runtime holds its control group's quota as descriptor 3. [Check] refuses that name.
//   - In another process the name means another file. [Shareable] says whether a path may be handed on or stored.
//   - It is often a pipe, whose content can be read only once. [ReadFile] remembers it.
//
// A child inherits the descriptors too, and keeps the caller's pipes and locks open. [StartWithout] prevents that.
package descriptor
