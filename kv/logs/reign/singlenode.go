package reign

import (
	"regexp"
	"strings"

	"raftkv/kv/logs/event"
)

// A course project writes all its servers to one file, and labels them in endless ways. So the absence of a known label
// proves nothing, and a file's name stands for a node only on the positive evidence of this file.

// knownServers match the changes of state of programs that run one node per process.
var knownServers = regexp.MustCompile(strings.Join([]string{
	`\b(?:[0-9a-f]{12,16}|\d+[a-f][0-9a-f]+) became \w+ at term \d`, // etcd
	`Node at \S+ \[\w+\] entering `,                                 // old hashicorp/raft
	`\[raft\.rs:\d+\] \[`,                                           // TiKV
	`,s\d+,r\d+/`,                                                   // CockroachDB
	`Completed transition to `,                                      // Kafka
	`\b(?:vote_stm|consensus|raft_consensus)\.cc:`,                  // Redpanda, Kudu, YugabyteDB
	`\[\d{5}:\d{5}\] t\d`,                                           // dragonboat
	`<\d+\.\d+\.\d+> `,                                              // RabbitMQ
	`RaftInstance: `,                                                // ClickHouse Keeper
	`\] RAFT \[`,                                                    // NATS
	`become leader of group`,                                        // braft, SOFAJRaft
	`changes role from +\w+ to \w+ at term \d+ for`,                 // Ratis
	`to leader by acquiring session lock`,                           // Patroni
}, "|"))

// nodeFile matches the name of a file or folder that is a node's. "raft1" and "s1" may as well number runs.
var nodeFile = wording(`(?:^n|node|server|peer|replica|member)[-_.]?\d+$`)

// sourceEvidence is what a claim's line shows of the log that it is in.
type sourceEvidence struct {
	unattributed bool     // see event.Event
	known        bool     // it has the wording of a known server
	bare         bool     // it has a term, and no other number that could be a server's
	words        []string // of its text, without the term and counts of votes
}

func sourceOf(e *event.Event) sourceEvidence {
	if !e.Unattributed {
		return sourceEvidence{}
	}
	text := noise.ReplaceAllString(e.Topic+" "+plain(e.Msg), "")
	return sourceEvidence{
		unattributed: true, known: knownServers.Match(e.Raw), bare: e.Term.Set && !strings.ContainsAny(text, "0123456789"),
		words: strings.Fields(voteCount.ReplaceAllString(text, "")),
	}
}

var voteCount = wording(`\d+(?:/\d+)? votes?|votes?\W{0,2}\d+`)

// logsWithLabels returns the logs in which one message of a leader varies in a few words. Those may name servers.
func logsWithLabels(claims []claim) map[string]bool {
	type message struct {
		log   string
		words int
	}
	found, first := make(map[string]bool), make(map[message][]string)
	for _, c := range claims {
		if !c.source.unattributed || c.state != Leads {
			continue
		}
		key, differing := message{c.node, len(c.source.words)}, 0
		if first[key] == nil {
			first[key] = c.source.words
		}
		for i, word := range first[key] {
			if word != c.source.words[i] {
				differing++
			}
		}
		found[c.node] = found[c.node] || differing > 0 && 2*differing <= key.words
	}
	return found
}

// singleNodeLogs are the logs that are known to be of one node, by name.
type singleNodeLogs map[string]bool

// has reports whether a claim's node is more than the name of a file that several servers may share.
func (logs singleNodeLogs) has(c claim) bool { return !c.source.unattributed || logs[c.node] }

func findSingleNodeLogs(claims []claim) singleNodeLogs {
	logs, bare, labeled := make(singleNodeLogs), make(map[string]bool), logsWithLabels(claims)
	for _, c := range claims {
		if !c.source.unattributed {
			continue
		}
		shared := labeled[c.node] || c.story.test != nil // the output of go test has all servers
		if c.source.known || !shared && nodeFile.MatchString(c.node) {
			logs[c.node] = true
		}
		allBare, seen := bare[c.node]
		bare[c.node] = (allBare || !seen) && !shared && (c.source.bare || c.state != Leads)
	}
	// If these are runs instead of nodes, each begins with the first terms, and checkRules sees that.
	for log, allBare := range bare {
		logs[log] = logs[log] || allBare && len(bare) > 1
	}
	return logs
}
