// Package wire holds the JSON that nodes and tools exchange: status, past, events, migrations, and
// answers to orders. docs/reference has the fields; they are a promise to scripts and dashboards.
//
// Begin with Status.
package wire
