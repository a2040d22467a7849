package redisserver

import (
	"maps"
	"slices"
	"testing"

	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/redis/command"
)

// Whoever adds a command that the connection answers itself adds its handler, or why it is refused.
func TestEveryCommandHasAnAnswer(t *testing.T) {
	for _, spec := range command.All() {
		onData := spec.FirstKey > 0 && (spec.OnStore || spec.Name == command.Once)
		if !onData && handlers[spec.Name] == nil && command.Refusal(spec, nil) == "" {
			t.Errorf("%s has no handler: add it to handlers (kv/frontend/redisserver/handlers.go)", spec.Name)
		}
	}
}

// The lists of commands that are treated otherwise name no others.
func TestListsNameCommands(t *testing.T) {
	for list, names := range map[string][]string{
		"handlers":        slices.Collect(maps.Keys(handlers)),
		"prompt":          slices.Collect(maps.Keys(prompt)),
		"script commands": slices.Collect(maps.Keys(keylessScriptCommands)),
		"pubsub.Commands": slices.Collect(maps.Keys(pubsub.Commands)),
	} {
		for _, name := range names {
			if command.Find([]byte(name)) == nil {
				t.Errorf("%s: there is no command %s", list, name)
			}
		}
	}
}
