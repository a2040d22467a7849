package check

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/verify/history"
)

// overHTTP sends an operation of one step to one node, which executes it on the
// leader, whoever that is. It is sent once.
func (c *client) overHTTP(r request, patience time.Duration) (kv.Reply, nodeclient.Outcome) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	step, web := &r.op.Steps[0], c.run.config.Web
	method, value := http.MethodGet, ""
	if step.Kind == history.Set {
		method, value = http.MethodPut, step.Value
	}
	request, err := http.NewRequestWithContext(ctx, method, web.URL(r.node, "/v1/kv/"+url.PathEscape(step.Key)), strings.NewReader(value))
	if err != nil {
		return kv.Reply{}, nodeclient.Refused
	}
	if web.Authorize(request, r.node, c.run.config.Password) != nil {
		return kv.Reply{}, nodeclient.Refused
	}
	sent := c.run.now()
	response, err := c.run.web.Do(request)
	if err != nil {
		end, _ := nodeclient.OutcomeOf(kv.Reply{}, err)
		return kv.Reply{}, end
	}
	defer response.Body.Close()
	reply, end := readResponse(response, method)
	if ctx.Err() == nil { // otherwise the client has given up on the body
		c.run.noteReply(r.node, sent, end)
	}
	return reply, end
}

func readResponse(response *http.Response, method string) (kv.Reply, nodeclient.Outcome) {
	answer, err := io.ReadAll(response.Body)
	switch {
	case response.StatusCode == http.StatusOK && err == nil:
		return kv.Reply{Kind: kv.Bulk, Str: answer}, nodeclient.Done
	case response.StatusCode == http.StatusNoContent:
		return kv.Reply{Kind: kv.Simple, Str: []byte("OK")}, nodeclient.Done
	case response.StatusCode == http.StatusNotFound && method == http.MethodGet:
		return kv.Reply{Kind: kv.Nil}, nodeclient.Done
	case response.StatusCode == http.StatusServiceUnavailable, response.StatusCode == http.StatusInsufficientStorage:
		return kv.Reply{}, nodeclient.Refused
	case response.StatusCode == http.StatusGatewayTimeout, err != nil:
		return kv.Reply{}, nodeclient.Unknown
	}
	return kv.Reply{Kind: kv.Error, Str: answer}, nodeclient.Done
}
