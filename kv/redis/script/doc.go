// Package script runs the Lua scripts of EVAL as Redis does, with the same libraries, globals, conversions and error
// texts. It knows nothing of slots or logs: the Host implements redis.call.
//
// The interpreter is gopher-lua, in a sandbox: a script has no access to files, processes or modules, and cannot change
// globals, so it cannot affect the node or later scripts.
//
// # Differences from Redis
//
// docs/reference/redis-behavior.md has the main ones. The language also has os.clock, and server as a second name of redis.
//
//   - Where Lua leaves the result open, it may differ: the order of pairs and of the fields that cjson and cmsgpack write, the length of a
//     table with holes, and the order of side effects within one statement.
//   - The operator ^ and functions such as math.exp may differ in the last digit. On arm64, the sign of a NaN may differ after it was
//     packed, unpacked or passed to math.abs.
//   - goto works, and a table constructor may have 25,550 items.
//   - Setting t[n] for an integer n below 1,048,576 allocates 16 * n bytes.
package script
