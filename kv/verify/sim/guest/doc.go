// Package guest connects a simulated process to package host: it has the module's export "step", sockets, and orders to
// the host. It compiles only for wasip1.
//
// WebAssembly has one thread, and Go switches goroutines there only when one blocks or the garbage collector needs it.
// The latter can happen at any call, even inside an access to a map, so shared state needs locks as anywhere else. This
// package has one mutex, which is never held while waiting.
package guest
