package httpapi

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"

	"raftkv/kv/replication/faultinject"
	"raftkv/kv/security/access"
	"raftkv/kv/wire"
)

// Faults is how the cluster is broken on purpose. An error is a kv.ReplyError with
// the code ERR: it is a refusal that says what to do instead.
type Faults interface {
	// Fault begins the fault of this line, such as "cut n1 n2 for 10s". With noted it
	// is one of processes, which whoever asks carries out.
	Fault(ctx context.Context, line string, noted bool) (wire.FaultStatus, error)
	// ScriptedFault is Fault for a scenario that holds or discards messages.
	ScriptedFault(ctx context.Context, line string) (wire.FaultStatus, error)
	// MayLose refuses a fault after which data would be lost for good.
	MayLose(ctx context.Context, line string) error
	// Heal ends a fault, or all if id is empty, and returns their lines.
	Heal(ctx context.Context, id string) ([]string, error)
	// HealAndRevive is Heal that also starts and resumes the nodes of the faults.
	HealAndRevive(ctx context.Context, id string) ([]string, error)
	Faults(ctx context.Context) ([]wire.FaultStatus, error)
}

// healed is what DELETE /v1/faults answers.
type healed struct {
	Healed []string `json:"healed"` // lines of faults
}

// near refuses requests of other machines, unless a password says who may ask.
func (h *handler) near(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		host, _, err := net.SplitHostPort(r.RemoteAddr)
		if ip := net.ParseIP(host); h.opts.Access.Open() && (err != nil || ip == nil || !ip.IsLoopback()) {
			writeError(w, http.StatusForbidden, "ERR faults are injected from this machine alone, unless the cluster has a password")
			return
		}
		next(w, r)
	}
}

func (h *handler) faults(w http.ResponseWriter, r *http.Request) {
	list, err := h.node.Faults(r.Context())
	if err != nil {
		writeError(w, statusOf(err), err.Error())
		return
	}
	writeJSON(w, http.StatusOK, h.visibleFaults(w, r, list))
}

// visibleText returns a text about a fault as the request's user may see it. Patterns name keys and clients, so they are
// only for those who may inject faults.
func (h *handler) visibleText(w http.ResponseWriter, r *http.Request, text string) string {
	hidden := faultinject.HidePatterns(text)
	if hidden == text {
		return text
	}
	if u, err := loginAndReport(h.opts.Access, w, r); err == nil && u.May(access.Admin) {
		return text
	}
	return hidden
}

func (h *handler) visibleFaults(w http.ResponseWriter, r *http.Request, list []wire.FaultStatus) []wire.FaultStatus {
	list = slices.Clone(list)
	for i := range list {
		list[i].Fault = h.visibleText(w, r, list[i].Fault)
	}
	return list
}

func (h *handler) visibleEvents(w http.ResponseWriter, r *http.Request, events []wire.Event) []wire.Event {
	events = slices.Clone(events)
	for i, e := range events {
		if e.Kind == wire.EventFault {
			events[i].Text = h.visibleText(w, r, e.Text)
		}
	}
	return events
}

func (h *handler) beginFault(r *http.Request, o order) (any, error) {
	if o.Fault == "" {
		return nil, errOrder(`ERR missing fault: send a body such as {"fault":"cut n1 n2","for":"10s"}`)
	}
	line := o.Fault
	if o.For != "" {
		line += " for " + o.For
	}
	if !o.Force {
		if err := h.node.MayLose(r.Context(), line); err != nil {
			return nil, err
		}
	}
	if o.Scripted {
		return h.node.ScriptedFault(r.Context(), line)
	}
	st, err := h.node.Fault(r.Context(), line, o.Noted)
	if err != nil || o.Force || !o.Noted {
		return st, err
	}
	// Somebody may have noted another fault since the first look. Now that all nodes know of
	// this one, at least the later of both sees the other.
	if err := h.node.MayLose(r.Context(), line); err != nil {
		_, undone := h.node.Heal(r.Context(), st.ID)
		return nil, errors.Join(err, undone)
	}
	return st, nil
}

func (h *handler) heal(r *http.Request, o order) (any, error) {
	heal := h.node.HealAndRevive
	if o.Noted {
		heal = h.node.Heal
	}
	lines, err := heal(r.Context(), r.PathValue("id"))
	return healed{lines}, err
}

var healParameters = []Parameter{{inBody, "noted", "true", "the client starts and resumes the nodes itself"}}
