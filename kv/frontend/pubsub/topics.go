package pubsub

import (
	"fmt"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/security/access"
)

// Limits of what clients listen to.
const (
	MaxChannel       = command.MaxPattern // bytes of a name
	MaxSubscriptions = 16384              // of one client, in each topic
)

// Topic is a kind of what clients listen to.
type Topic uint8

// The topics.
const (
	Channels      Topic = iota
	Patterns            // of channels
	ShardChannels       // SSUBSCRIBE's
	topics
)

// Counts is to how many names of each topic a client listens.
type Counts [topics]int

// Any tells whether it listens to anything.
func (c Counts) Any() bool { return c != Counts{} }

// CommandInfo is what a command about messages does.
type CommandInfo struct {
	Topic     Topic
	Publishes bool // else it begins or ends subscriptions
}

// Commands are those about messages, by their names.
var Commands = map[string]CommandInfo{
	"subscribe":    {Channels, false},
	"unsubscribe":  {Channels, false},
	"publish":      {Channels, true},
	"psubscribe":   {Patterns, false},
	"punsubscribe": {Patterns, false},
	"ssubscribe":   {ShardChannels, false},
	"sunsubscribe": {ShardChannels, false},
	"spublish":     {ShardChannels, true},
}

// Subscribes tells whether a command begins or ends subscriptions.
func Subscribes(name string) bool {
	about, known := Commands[name]
	return known && !about.Publishes
}

// CheckNames refuses names that are too long, or returns "".
func CheckNames(names [][]byte) kv.ReplyError {
	for _, name := range names {
		if len(name) > MaxChannel {
			return kv.ReplyError(fmt.Sprintf("ERR the name of a channel has %d bytes, the limit is %d", len(name), MaxChannel))
		}
	}
	return ""
}

// MaySubscribe tells whether a channel is one of the user's, as keys are; all that a pattern matches
// must be.
func MaySubscribe(u *access.User, t Topic, name []byte) bool {
	return isSentinelSubscription(t, name) || hasChannel(u, t, name)
}

// hasChannel is MaySubscribe without the exemption for Sentinel events.
func hasChannel(u *access.User, t Topic, name []byte) bool {
	if u.NoChannels {
		return false
	}
	if t == Patterns {
		return u.MayTouchAll(name)
	}
	return u.MayTouch(name)
}
