// Package ui holds the interactive views of a cluster: the web page, its back end (controls), the console, the
// demo, the texts of the tour, and the playground: the program that writes it, and the entry point of the simulator's module.
// The headline of the page comes from kv/admin/summary.
//
// Begin with page.
package ui
