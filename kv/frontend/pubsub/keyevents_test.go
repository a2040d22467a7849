package pubsub_test

import (
	"bytes"
	"strings"
	"testing"

	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
)

// teller tells a hub what a command changes.
type teller struct {
	hub  *pubsub.Hub
	spec *command.Spec
	args [][]byte
}

func (o *teller) tell(c pubsub.KeyChange) {
	c.Spec, c.Args = o.spec, o.args
	o.hub.NotifyKeyChange("AKE", c)
}

func (o *teller) RecordSet(_ uint64, key, _ string, _ store.Kind, expireAt int64) {
	o.tell(pubsub.KeyChange{Key: key, Expires: expireAt != 0})
}

func (o *teller) RecordDelete(_ uint64, key string, expired bool) {
	o.tell(pubsub.KeyChange{Key: key, Removed: true, Expired: expired})
}

func (o *teller) RecordFlush(uint64) {}

// subscriber keeps what it hears, as a client gets it.
type subscriber struct {
	*listener
	heard chan string
}

func (s subscriber) Push(m *budget.Message) { s.heard <- string(m.Bytes) }

// These are the events of redis-server 7.4.
func TestEventsOfFields(t *testing.T) {
	hub, here := pubsub.New(), subscriber{new(listener), make(chan string, 100)}
	hub.Add(here, pubsub.Channels, "__keyspace@0__:h")
	for _, c := range []struct {
		line   string
		change pubsub.KeyChange
		want   string
	}{
		{line: "HEXPIRE h 10 FIELDS 1 a", want: "hexpire"},
		{line: "HPEXPIREAT h 70000000000000 FIELDS 1 a", want: "hexpire"},
		{line: "HPEXPIRE h 0 FIELDS 1 a", want: "hdel"},
		{line: "HEXPIREAT h 10 FIELDS 1 a", change: pubsub.KeyChange{Removed: true}, want: "hdel del"},
		{line: "HPERSIST h FIELDS 1 a", want: "hpersist"},
		{change: pubsub.KeyChange{Fields: true}, want: "hexpired"},
		{change: pubsub.KeyChange{Fields: true, Removed: true, Expired: true}, want: "hexpired del"},
	} {
		if c.change.Key = "h"; c.line != "" {
			c.change.Args = bytes.Fields([]byte(c.line))
			c.change.Spec = command.Lookup(c.change.Args[0])
		}
		hub.NotifyKeyChange("AK", c.change)
		for _, want := range strings.Fields(c.want) {
			if got := <-here.heard; got != string(resp.AppendCommand(nil, "message", "__keyspace@0__:h", want)) {
				t.Errorf("%+v: %q", c, got)
			}
		}
	}
}

// Only the options of MSETEX decide its events. A search through all arguments for each key would take quadratic time.
func TestEventsOfMSetEx(t *testing.T) {
	for line, want := range map[string]string{"MSETEX 1 k keepttl EX 9": "set expire", "MSETEX 1 k v KEEPTTL": "set"} {
		args := bytes.Fields([]byte(line))
		change := pubsub.KeyChange{Spec: command.Lookup(args[0]), Args: args, Key: "k", Expires: true}
		var events []string
		change.Messages("AK", func(_, event string) { events = append(events, event) })
		if got := strings.Join(events, " "); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}
