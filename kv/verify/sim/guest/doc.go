// Package guest connects a simulated process to package host: it has the module's export "step", sockets, and orders to
// the host. It compiles only for wasip1.
//
// WebAssembly has one thread, and Go switches goroutines there only when one blocks or the garbage collector needs it.
// The package's state is nevertheless guarded by one mutex, which is never held while waiting.
package guest
