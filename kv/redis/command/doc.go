// Package command is the table of Redis commands: their names, arguments and keys. The Go client needs it too, so it knows nothing of a
// store: kv/redis/execute executes the commands that work on data.
//
// # Add a Redis command
//
// `make test-recipes` checks these steps over the whole table. Each failure names a missing step and its file.
//
//  1. Describe the command here: a row in table.go, with write or readonly and onStore, and its arguments in syntax.go. A write also
//     needs a line in keyspec.go, and denyoom if it can add data. If Redis 7.0 lacks the command, give the row a version of 7.2.0 or
//     later, and say so in differences.go. Only the gate's comparison with redis-server checks that version.
//  2. Give it an unreleased feature level in levels.go, even if it only reads. Name the level in shard/agreed/levels.go, and raise
//     NewestLevel to it.
//  3. Implement it in kv/redis/execute, and list it in functions.go there. A command on strings refuses other types by default, and one
//     on a collection opens its key with onKey. One that lengthens a string returns tooLong above MaxValue.
//  4. Name its keyspace event in eventNames (kv/frontend/pubsub/keyevents.go), if it writes strings or keys of any type.
//  5. Declare its cost. If it returns or stores much more than its arguments, it calls reserve or charge (budget.go), and has a row in
//     outputs (estimate.go), which is {} for strings. If it stores a whole string to change a part, as APPEND does, list it in rewrites
//     in table.go.
//  6. Test its replies in kv/redis/execute: by calls in testdata/redis, which the gate compares with redis-server 7.0, or else by a Go
//     test. If 1 is not valid for all its arguments, add a call to samples in kv/frontend/redisserver/databases_test.go.
//  7. Run `make docs`.
//
// A command that uses no data ends its row with elsewhere. Instead of steps 2 to 6, it needs a handler in
// kv/frontend/redisserver/handlers.go.
//
// Two optional lists affect only speed. The list long in table.go keeps a slow command off the event loop, and partials in
// kv/replication/fsm/replay.go lets a restart replay a command in parallel.
package command
