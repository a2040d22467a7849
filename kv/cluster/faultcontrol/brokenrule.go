package faultcontrol

import (
	"strings"

	"raftkv/kv"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// BreakRules switches off the safety rule of Options.Unsafe in a group, and lets faults switch off others. Group 0 is
// exempt: the purpose is to show the effect on keys.
func (inj *Injector) BreakRules(g *group.Config) {
	if g.ID == shard.Controller {
		return
	}
	g.Broken = &inj.broken
	if u := unsafeNamed(inj.Unsafe); u != nil && u.apply != nil {
		u.apply(g)
	}
}

// Break switches off the named rules and that of Options.Unsafe. All other rules hold again.
func (b body) Break(names []string) {
	var rules group.Rules
	for _, name := range append(names, b.inj.Unsafe) {
		if u := unsafeNamed(name); u != nil {
			rules |= u.rules
		}
	}
	b.inj.broken.Set(rules)
}

// checkBreakable returns an error for a rule that cannot be switched off at run time.
func checkBreakable(name string) error {
	u := unsafeNamed(name)
	switch {
	case name == "" || u != nil && u.lasting == "":
		return nil
	case u == nil:
		return kv.Refused("unknown rule %q to break (choose from %s)", name, strings.Join(breakable(), ", "))
	}
	return kv.Refused("rule %s cannot be broken temporarily: %s. Start a cluster with `raftkv up --unsafe %s` instead",
		name, u.lasting, name)
}

// breakable lists the rules that a fault can break.
func breakable() (names []string) {
	for _, u := range Unsafes {
		if u.rules != 0 {
			names = append(names, u.Name)
		}
	}
	return names
}
