// Package faultinject describes and injects faults, so a new kind of fault begins here.
//
// # Add a kind of fault
//
// `make test-recipes` checks these steps over the whole table, and that each fault has an effect. Each failure names a missing step and
// its file.
//
//  1. Describe the fault here: a constant in fault.go, and a row in table.go with family, damage, example and meaning. The fields least
//     and most count its nodes, and value is its argument. Set random if it uses the seed. The parser and all entries read this row;
//     refusedBy names the entries that do not take the fault.
//  2. Implement it in the files that table.go names beside its family.
//  3. Let checks inject it: add a line to makeup (kv/verify/check/schedule.go) and to faultRows (tests/matrix/cell.go). Or exempt it in
//     withoutClass (kv/verify/check/everyfault_test.go). Faults of clients and of processes skip this step, and faultRows already has
//     the whole class clock.
//  4. Run `make docs`.
//
// A test of the cluster's reaction belongs in tests/faults. The page and `raftkv status` show the fault's line, unless kv/admin/summary
// has words for it.
package faultinject
