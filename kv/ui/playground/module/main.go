//go:build wasip1

// Command module is the simulator's WebAssembly module: kv/verify/sim/module with the playground's page. `make sim-module`
// builds it as a reactor, so that it returns to its host between steps.
package main

import (
	"context"
	"net/http"
	"strings"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/operate"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/ui/console"
	"raftkv/kv/ui/controls"
	"raftkv/kv/ui/page"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/verify/sim/module"
	"raftkv/kv/wire"
)

// A reactor's main never runs.
func init() { module.Start(module.Page{Parse: controls.ParseScenario, Open: openPage}) }

func main() {}

func openPage(local *localcluster.Cluster, played *scenario.Scenario) http.Handler {
	deliver := func(f faultinject.Fault) (wire.FaultStatus, bool) { return module.DeliverFault(local, f) }
	prompt := console.Options{Local: local, DeliverFault: deliver, ForwardAddressed: true}
	options := controls.Options{Simulated: true, Scenario: played, Console: console.New(prompt)}
	options.Cluster = &operate.Target{
		Addrs: func() ([]string, error) { return operate.LocalAddrs(local) }, Local: local, Progress: func(string) {}, DeliverFault: deliver,
		Command: func(words ...string) string { return strings.Join(append([]string{"raftkv"}, words...), " ") },
	}
	// The browser begins a new run for a scenario, once this one has accepted its text.
	accept := func(context.Context, *scenario.Scenario) error { return nil }
	return page.New(controls.New(options), page.Options{Scenarios: controls.Scenarios(accept)})
}
