// Package restore loads keys from files into a running cluster.
//
// It verifies a backup or an RDB file to its end and then reads it again. Files of commands are executed in memory instead (emulator.go).
// The restore is atomic across groups: see atomic.go.
//
// Before feature level 3, and for users without the role admin, the command writes each key by
// itself, without sessions (keybykey.go): SET ... NX GET, or SET with --replace. Clients then see each key as it
// arrives, and a second run finishes an interrupted restore. After an unknown outcome it sends a
// write again; with --replace that may overwrite a newer value of a client.
//
// A cluster that begins with a backup restores it in the same way, with --skip. The file
// restore.json in its data folder says so until the restore has ended.
//
// A restore of some keys has no sessions, because their stored replies may contain other keys.
//
// # Files
//
//   - An append-only file may begin with an RDB part. A truncated last command or transaction is dropped, with a warning.
//   - An appendonlydir is named by its folder or its manifest. A single part is refused if another one has writes.
//   - A file of commands has commands on keys, SELECT, MULTI and EVAL, as RESP or as lines with the quoting of redis-cli.
//     Lines that begin with # are comments.
//
// Commands run without the cluster's keys, and only their result is restored. If one cannot be read or executed, the error
// names its line, and nothing changes. An RDB file of the same data avoids that.
//
// Functions, values of modules, arrays, and databases that the cluster lacks are left out, which makes the restore fail after it has
// written the rest. With --keys, functions cause only a warning. The settings of modules never cause more than a warning.
package restore
