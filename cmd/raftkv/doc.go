// Raftkv is both the server and the tool that controls a cluster. `raftkv help` lists its commands.
//
// # Exit codes
//
// A command exits with 0 only if its work is done, because scripts rely on that; the texts of errors may change.
// These are the less obvious failures. Their code is 1, unless another is given.
//
//   - Any command: standard output cannot be written, except into a closed pipe.
//   - backup: it is unclear which flushes --before must undo; a restore stays half visible; the file is a pipe or a device.
//     (For those, name - and redirect the output. If the file is a symbolic link, the backup replaces its target.)
//   - backup and restore: no key matches --keys. An empty --at or --before of backup, or --keys of restore, gives 2.
//   - bench: most requests failed, or its keys could not be deleted.
//   - cert: the existing certificate lacks a host, has expired, or has another CA or --program; --renew has neither a CA
//     nor --overwrite.
//   - check: a node dies without a fault, also by the user's own kill -9.
//   - check (2): a named fault can never be injected, or fails each time; a named workload cannot run, or never did its
//     defining operation; no write was acknowledged; --migrations moves no slot; --report or --out cannot be written;
//     --history has an invalid operation, or comes with --faults or --report.
//   - compare: a server has keys in a database that cannot be selected.
//   - config check: the data folder is another node's, or has data without node.json.
//   - demo: it is interrupted with --pace auto, or after a failed check.
//   - down: nodes were started again meanwhile.
//   - dump log: entries are missing between two segments; --diff compared no entry (2 in logfilter raft). --diff with
//     --json, --key or --session gives 2.
//   - elect and help (2): the named command does not exist.
//   - exec (125): a node dies without a fault; a named fault can never be injected, or fails each time; with
//     --fail-unused-faults, the command ends before a fault was due.
//   - fault heal: a node hangs, and may still have the fault; with --addr, a node that a fault has stopped is still down.
//     An empty argument gives 2.
//   - node drain --wait: group 0 needs the node's vote.
//   - recover: --yes knows of a loss that is not accepted; the folder is another user's; no node has the entry of
//     --skip-entry. Ctrl-C ends it by the signal.
//   - report: the file is a pipe or a device; it has neither logs nor a status, although it writes the file.
//   - restore and --restore: keys were left out; the file is one part of an appendonlydir that has writes in another.
//   - sim --faults (2): no seed has a fault.
//   - up and serve: --restore is missing, after a start with it that ended before the cluster began.
//   - up --detach: it gives a running cluster its first password, or another --standalone-port. If a majority serves while
//     one node is not ready, it may fail and leave the nodes running.
//
// # Add a node flag
//
// `make test-recipes` checks these steps for all flags. Each failure names a missing step and its file.
//
//  1. Declare the flag in settings.go: a field of settings, and the flag in add. Then serve, up, exec, the configuration file and a RAFTKV_
//     variable all take it. flags.go has types for sizes and choices, and the method check refuses values that are out of range.
//  2. In apply, copy it to a new field of node.Config (kv/node/config.go), or of node.Reloadable (kv/node/reload.go) if it may change while
//     the node runs.
//  3. Use that field in kv/node. Read a reloadable one through n.reloadable() at each use, or pass it on in Node.Reload.
//  4. List a reloadable flag in adjustable in settings.go, and beside the others in docs/operating.md.
//  5. Run `make docs`.
//
// A flag that differs between the nodes, such as an address, belongs in serve.go instead.
package main
