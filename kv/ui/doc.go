// Package ui holds the interactive views of a cluster: the web page, its back end (controls), the console, the
// demo, and the program that writes the playground. The headline of the page comes from kv/admin/summary.
//
// Its packages import kv, kv/wire, shard, kv/platform, kv/security, kv/redis, kv/replication, kv/client,
// kv/admin and kv/verify. Begin with page.
package ui
