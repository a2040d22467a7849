// Raftkv is both the server and the tool that controls a cluster. `raftkv help` lists its commands.
//
// A command exits with 0 only if its work is done, because scripts rely on that; the texts of errors may change.
// docs/reference/operations.md lists the less obvious failures.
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
