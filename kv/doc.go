// Package kv defines the types that raftkv's clients and servers share: command replies ([Reply]), error replies
// ([ReplyError]), watch events ([Change]) and key listings ([Listed]). To connect to a cluster, use [raftkv/kv/client].
// To start one in a test, use [raftkv/kv/kvtest].
//
// Use [errors.As] to inspect an error from the server:
//
//	var reply kv.ReplyError
//	if errors.As(err, &reply) {
//		fmt.Println(reply.Code(), reply.Uncertain()) // for example: CLUSTERDOWN false
//	}
//
// # Errors
//
// The first word of an error reply is its code, as in Redis. The code UNCERTAIN means that the outcome is unknown: the write
// may have taken effect, or may still do so. Every other error is definite: the command had no effect.
//
// # Subpackages
//
// Only kv, kv/client and kv/kvtest are public API. The other folders implement the server and its tools. Package kv itself
// does no I/O and imports no other raftkv package.
package kv
