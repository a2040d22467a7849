package pubsub

import "slices"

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

// isSentinelSubscription is IsSentinelChannel for a channel or a pattern.
func isSentinelSubscription(t Topic, name []byte) bool {
	return IsSentinelChannel(name) || t == Patterns && slices.Contains(sentinelChannels, string(name))
}
