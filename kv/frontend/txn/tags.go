package txn

import (
	"slices"

	"raftkv/kv"
	"raftkv/kv/replication/forward"
	"raftkv/kv/replication/fsm"
)

// Only the coordinator has the replies of a job: no replica could compute them again. So the entry of a decision has a tag with the
// response to each request of another node, which finds it there if the coordinator fails (kv/frontend/slottable/outcome.go).

// A response that exceeds one of these limits is left out. Its tag then has no commands, which tells the sender to rely on the
// coordinator's answer.
const (
	// MaxLoggedResponse bounds the response to one request, in bytes. A pipeline ends before it has maxPipelineBytes and one more reply.
	MaxLoggedResponse = 2 * maxPipelineBytes
	// maxLoggedResponses bounds those of a decision. A batch usually ends long before that: see hasRoom.
	maxLoggedResponses = 32 << 20
)

// Tag asks for a request's tag.
type Tag struct {
	Origin fsm.Origin
	// Response returns the replies that the sender would get for a result of WritePipeline. It is called while that waits.
	Response func(all kv.Reply) []kv.Reply
}

// tagsOf returns the encoded tags of the decision that commits jobs.
func tagsOf(jobs []*coordinatedJob) (tags []byte) {
	for _, j := range jobs {
		if j.tag == nil {
			continue
		}
		response := j.tag.Response(kv.ArrayReply(slices.Clone(j.replies)...))
		limit := min(MaxLoggedResponse, maxLoggedResponses-len(tags))
		tag := fsm.Tag{Origin: j.tag.Origin, Reply: forward.EncodeWithin(response, limit)}
		if tag.Reply != nil {
			tag.Count = 1
		}
		tags = tag.Append(tags)
	}
	return tags
}
