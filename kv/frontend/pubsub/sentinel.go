package pubsub

import (
	"maps"
	"slices"

	"raftkv/kv/security/access"
)

// sentinelChannels are the channels and patterns to which the Sentinel code of client libraries subscribes.
var sentinelChannels = []string{
	"+switch-master", "+slave", "+sentinel", "+reboot", "+sdown", "-sdown", "+replica-reconf-done", "+slave-reconf-done",
	"switch-master", "[-+]sdown", "[-+]odown", // patterns of node-redis
}

// IsSentinelChannel reports whether a name is reserved for Sentinel events. Every user may subscribe to it. No client
// may publish to it, because the subscribers would send their passwords to the address in the message.
func IsSentinelChannel(name []byte) bool {
	return len(name) > 0 && (name[0] == '+' || name[0] == '-') && slices.Contains(sentinelChannels, string(name))
}

// wantsSentinelEvents reports whether a client gets the messages of Sentinel channels.
func wantsSentinelEvents(c Subscriber) bool {
	client, ok := c.(interface{ WantsSentinelEvents() bool })
	return !ok || client.WantsSentinelEvents()
}

// isSentinelSubscription is IsSentinelChannel for a channel or a pattern.
func isSentinelSubscription(t Topic, name []byte) bool {
	return IsSentinelChannel(name) || t == Patterns && slices.Contains(sentinelChannels, string(name))
}

// entitled returns those subscribers of a pattern who may receive a message of a channel. Every user may subscribe to the
// Sentinel patterns, but they also match ordinary channels, such as "switch-master".
func entitled(to map[Subscriber]struct{}, pattern string, channel []byte) map[Subscriber]struct{} {
	if !slices.Contains(sentinelChannels, pattern) || IsSentinelChannel(channel) {
		return to
	}
	to = maps.Clone(to)
	maps.DeleteFunc(to, func(c Subscriber, _ struct{}) bool {
		client, ok := c.(interface{ CurrentUser() *access.User })
		if !ok {
			return true
		}
		u := client.CurrentUser()
		return u == nil || !hasChannel(u, Channels, channel)
	})
	return to
}
