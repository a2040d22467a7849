package httpapi

import (
	"net/http"
	"net/http/pprof"
	"slices"

	"raftkv/kv"
	"raftkv/kv/security/access"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/controller"
)

// Route is a request that the API serves, with its documentation in Markdown.
type Route struct {
	Method, Path string
	Does         string
	Parameters   []Parameter
	Password     bool        // requires authentication if the node has a password
	Role         access.Role // the required role; empty: admin if Password is set
	Names        bool        // the response reveals keys that the request did not name
	Health       bool        // never requires authentication
	Local        bool        // without a password, accepted only from this machine
	Profile      bool        // registered only with Options.Pprof
	Statuses     []int       // possible statuses, other than 401 and 403
	Takes        media       // of the request's body, if that is not JSON
	Answer       any         // of the type that the body of a 200 has in JSON; or its media; nil: any bytes

	// Exactly one of these is set.
	handle func(*handler, http.ResponseWriter, *http.Request)
	order  func(*handler, *http.Request, order) (any, error)
}

// Parameter is a query parameter or header of a request.
type Parameter struct {
	In            string // query, header or body, whose parameters are fields of JSON
	Name, Example string
	Meaning       string
}

// Places of parameters.
const (
	inQuery  = "query"
	inHeader = "header"
	inBody   = "body"
)

// statusDescriptions explains each status code of the API.
var statusDescriptions = map[int]string{
	200: "done, or so already; the body is JSON unless the request says otherwise",
	204: "done; there is no body",
	304: "the key still has this version; there is no body",
	400: "the request is wrong; the text says what is expected",
	401: "the password is missing or wrong",
	403: "it came from another site's page, or by a host name that is not the node's; or for a fault from another machine while there is no password",
	404: "there is no such key, map, profile or route",
	405: "the route takes other methods; the header `Allow` lists them",
	409: "refused, without any change; the text says what to do instead",
	421: "the node belongs to another cluster than the header `Raftkv-Cluster` names, and changes no key",
	410: "the state that the position belongs to is not kept any more: begin anew, with `after` behind the last key",
	412: "the key has another version than the condition names, and stays as it is",
	413: "the value is larger than `--max-value`",
	500: "it failed on this node",
	503: "the request had no effect: ask again, or ask another node",
	504: "it may have been done or not: look, or ask again",
	507: "memory (`--max-memory`) or disk (`--min-free`) is full; nothing was done",
}

// StatusDescription explains a status code of the API, as Markdown.
func StatusDescription(status int) string { return statusDescriptions[status] }

// adminStatuses are the statuses of orders: each may fail in any of these ways.
var adminStatuses = []int{200, 400, 409, 500, 503, 504}

// routes is the single list of all requests that the API serves.
var routes = []Route{
	{
		Method: "GET", Path: "/v1/kv/{key...}", handle: (*handler).get, Password: true, Role: access.Read, Statuses: []int{200, 304, 400, 404, 412, 503, 504},
		Does: "Returns a string as it is and other types as JSON, and the key's version as the header `ETag`.",
		Parameters: []Parameter{
			{inHeader, "If-Match", `"1781234567890123"`, "the value is wanted only if the key has this version; `*`: if it exists"},
			{inHeader, "If-None-Match", `"1781234567890123"`, "the value is not wanted if the key still has this version"},
		},
	},
	{
		Method: "PUT", Path: "/v1/kv/{key...}", Takes: anyBytes, handle: (*handler).put, Password: true, Role: access.Write, Statuses: []int{204, 400, 412, 413, 503, 504, 507},
		Does: "Sets a key to the request's body. The header `ETag` returns the new version.",
		Parameters: []Parameter{
			{inQuery, "type", "string", "`hash`, `list`, `set` or `zset`: the body is JSON, as GET returns it for this type"},
			{inQuery, "ttl", "10s", "the key expires after this time, 1ms or more"},
			{inHeader, "If-Match", `"1781234567890123"`, "only if the key has this version; `*`: if it exists"},
			{inHeader, "If-None-Match", "*", "only if the key does not exist"},
		},
	},
	{
		Method: "DELETE", Path: "/v1/kv/{key...}", handle: (*handler).del, Password: true, Role: access.Write, Statuses: []int{204, 400, 404, 412, 503, 504, 507},
		Does: "Deletes a key.",
		Parameters: []Parameter{
			{inHeader, "If-Match", `"1781234567890123"`, "only if the key has this version; `*`: if it exists"},
			{inHeader, "If-None-Match", "", "is refused: what does not exist cannot be deleted"},
		},
	},

	{
		Method: "GET", Path: "/v1/keys", Answer: kv.ListPage{}, handle: (*handler).list, Password: true, Role: access.Read, Statuses: []int{200, 400, 410, 503},
		Does: "Lists the keys that begin with a prefix, in order, a page at a time. `position` is where the next page begins, at whichever node, and is missing behind the last. All pages show the keys of a group as they were at one moment. Users see their own keys.",
		Parameters: []Parameter{
			{inQuery, "prefix", "user:", "of the keys; without it all"},
			{inQuery, "values", "true", "with the keys' values"},
			{inQuery, "limit", "100", "how many keys a page has at most, up to 10000; without it 1000"},
			{inQuery, "position", "", "the `position` of the previous page, for the same moment; 410 a minute after the last page"},
			{inQuery, "after", "user:17", "only keys behind this one, as of now"},
		},
	},
	{
		Method: "GET", Path: "/v1/watch", Answer: eventStream, handle: (*handler).watch, Password: true, Role: access.Read, Statuses: []int{200, 400, 503},
		Does: "Streams every change of the keys that begin with a prefix, in order for each key: as server-sent events, or as lines of JSON. `position`, which is also the event's id, is where any node goes on; if that is too old, a `reset` comes and then what there is now. Users see the changes of their own keys.",
		Parameters: []Parameter{
			{inQuery, "prefix", "config:", "of the keys; without it all"},
			{inQuery, "state", "true", "first the keys that there are: a `reset`, each as a `set`, and `current`"},
			{inQuery, "since", "", "a `position`: only what came after it, and all of that"},
			{inQuery, "format", "json", "`json`: lines of JSON; `sse`: server-sent events"},
			{inHeader, "Last-Event-ID", "", "as `since`, and wins: browsers send it when they connect again"},
			{inHeader, "Accept", "application/x-ndjson", "lines of JSON, if `format` does not say otherwise"},
		},
	},

	{
		Method: "GET", Path: "/v1/status", Answer: wire.Status{}, handle: (*handler).status, Statuses: []int{200},
		Does: "Nodes, groups, leaders, replicas and snapshots, as `raftkv status` shows them.",
	},
	{
		Method: "GET", Path: "/v1/past", Answer: wire.Past{}, handle: (*handler).past, Statuses: []int{200, 400},
		Does: "The answers to this node's clients in the last ten minutes, in steps of 250 ms, and its replicas and peers now. " +
			"You may ask several times a second.",
		Parameters: []Parameter{
			{inQuery, "since", "1767225600000", "only steps that began after this time, in ms since 1970; without it all"},
			{inHeader, wire.TraceIdleHeader, "true", "the node traces its heartbeats for 15 s, as for an open page"},
		},
	},
	{
		Method: "GET", Path: "/v1/entries/{group}", Answer: wire.Entries{}, handle: (*handler).entries, Password: true, Statuses: []int{200, 400, 404, 500},
		Does: "Entries of this node's copy of a group's log, decoded as by `logfilter raft`. " +
			"Long ones are cut, and there are less if they hold more than 4 MiB.",
		Parameters: []Parameter{
			{inQuery, "from", "1200", "the index of the first one; without it the newest entries"},
			{inQuery, "count", "100", "how many at most, up to 1000; without it 100"},
		},
	},
	{
		Method: "GET", Path: "/v1/trace/{group}", Answer: wire.Lines{}, handle: (*handler).lines, Password: true, Statuses: []int{200, 400, 500},
		Does: "The lines that this node wrote about a group into its log and its trace in a period, 10000 at most.",
		Parameters: []Parameter{
			{inQuery, "from", "1767225600000", "since when, in ms since 1970; required"},
			{inQuery, "to", "1767225600500", "until when, a minute later at most; required"},
		},
	},
	{
		Method: "GET", Path: "/v1/backup/{group}", Answer: anyBytes, handle: (*handler).backup, Password: true, Statuses: []int{200, 400, 500, 503},
		Does:       "Streams the keys and sessions of a group, at one moment. `raftkv backup` combines the groups. Any node that has a copy of the group answers.",
		Parameters: []Parameter{{inQuery, "slots", "0-99,512", "only these slots; those that the group does not serve are left out, and the answer says so"}},
	},
	{
		Method: "GET", Path: "/v1/backup/{group}/keys", Answer: anyBytes, handle: (*handler).backupKeys, Password: true, Role: access.Read, Names: true, Statuses: []int{200, 400, 500, 503},
		Does: "The same without sessions.",
		Parameters: []Parameter{
			{inQuery, "slots", "0-99,512", "only these slots"},
			{inQuery, "match", "user:*", "only keys that match this pattern"},
			{inQuery, "pause", "50", "for an admin, first pauses transactions across groups for so many ms, 2000 at most"},
		},
	},
	{
		Method: "GET", Path: "/v1/history/{group}", Answer: anyBytes, handle: (*handler).history, Password: true, Statuses: []int{200, 400, 409, 500, 503},
		Does: "Streams a snapshot of a group and the log after it, up to a moment of the past. `raftkv backup --at` replays them. 409 if this node has deleted them.",
		Parameters: []Parameter{
			{inQuery, "at", "1767225600000", "the moment, in ms since 1970"},
			{inQuery, "before", "1200", "the moment before the entry with this index, whatever `at` says"},
			{inQuery, "rest", "true", "the later entries too, which have the outcome of a transaction that was in progress"},
			{inQuery, "slot", "512", "all that is kept of this slot, and of no other, whatever `at` and `before` say"},
		},
	},
	{
		Method: "GET", Path: "/v1/map", Answer: shard.Map{}, handle: (*handler).shardMap, Statuses: []int{200, 400, 404, 503},
		Does:       "The shard map: which group owns which slots, and where its replicas are.",
		Parameters: []Parameter{{inQuery, "epoch", "17", "the map of this epoch; without it the newest"}},
	},
	{
		Method: "GET", Path: "/v1/hot", Answer: wire.HotStatus{}, handle: (*handler).hot, Password: true, Role: access.Read, Names: true, Statuses: []int{200, 400, 503},
		Does:       "The load of nodes, and the hottest slots and keys.",
		Parameters: []Parameter{{inQuery, "top", "10", "how many slots and keys at most; without it 20"}},
	},
	{
		Method: "GET", Path: "/v1/events", Answer: eventStream, handle: (*handler).events, Statuses: []int{200, 400, 503},
		Does: "Streams the cluster's events, the oldest one first: as server-sent events, or as lines of JSON. A node has 100 such streams at most, 80 of them without the password if there is one.",
		Parameters: []Parameter{
			{inQuery, "since", "now", "`now`: only what comes from now on; the id of an event, of any node: what came after it"},
			{inQuery, "follow", "false", "`false`: end with the newest event"},
			{inQuery, "format", "json", "`json`: lines of JSON; `sse`: server-sent events"},
			{inHeader, "Last-Event-ID", "", "as `since`, and wins: browsers send it when they connect again"},
			{inHeader, "Accept", "application/x-ndjson", "lines of JSON, if `format` does not say otherwise"},
		},
	},
	{
		Method: "GET", Path: "/v1/migrations", Answer: []wire.Migration{}, handle: (*handler).migrations, Statuses: []int{200, 503},
		Does: "The migrations that are under way, and how far they are.",
	},
	{
		Method: "GET", Path: "/v1/balance/plan", Answer: wire.PlanStatus{}, handle: (*handler).plan, Statuses: []int{200, 503},
		Does: "The balancer's next steps and their reasons; `if_on`: further steps if it were on.",
	},
	{
		Method: "GET", Path: "/v1/digest", Answer: wire.Digest{}, handle: (*handler).digest, Password: true, Statuses: []int{200, 400, 404, 409, 500},
		Does: "A hash of each replica on this node, to compare replicas. It costs as much as a snapshot. With `group` and `index`: the hash of one replica after this entry. The answer waits up to 2 seconds for the entry; 409 if it does not come, or if the replica is past it.",
		Parameters: []Parameter{
			{inQuery, "group", "1", "only this group, at `index`"},
			{inQuery, "index", "67200", "an entry that is still to come. So replicas can be compared while clients write"},
		},
	},

	{
		Method: "POST", Path: "/v1/nodes/{id}/drain", Answer: wire.Drained{}, order: (*handler).drainNode, Password: true, Statuses: adminStatuses,
		Does:       "Moves all that a node has to others. Refused where groups would keep fewer replicas.",
		Parameters: []Parameter{{inBody, "force", "true", "do it even so"}},
	},
	{
		Method: "GET", Path: "/v1/nodes/{id}/drain", Answer: wire.DrainStatus{}, order: (*handler).drainStatus, Password: true,
		Statuses: []int{200, 400, 503},
		Does:     "Tells whether a draining node is `empty` and may be stopped, by the committed members of every group.",
	},
	{
		Method: "POST", Path: "/v1/nodes/{id}/undrain", Answer: controller.Reply{}, order: (*handler).undrainNode, Password: true, Statuses: adminStatuses,
		Does: "Lets a drained node have replicas again.",
	},
	{
		Method: "DELETE", Path: "/v1/nodes/{id}", Answer: controller.Reply{}, order: (*handler).removeNode, Password: true, Statuses: adminStatuses,
		Does:       "Removes a node from the cluster. Refused while it has replicas or runs.",
		Parameters: []Parameter{{inBody, "force", "true", "its data folder is lost: give up its replicas"}},
	},
	{
		Method: "POST", Path: "/v1/invitation", Answer: wire.Invitation{}, order: (*handler).invite, Password: true, Statuses: adminStatuses,
		Does:       "Returns a token with which new nodes can join the cluster. Its holder can read everything, so protect it like the password.",
		Parameters: []Parameter{{inBody, "renew", "true", "give the cluster another secret first, which makes earlier tokens invalid"}},
	},
	{
		Method: "POST", Path: "/v1/groups", Answer: controller.Reply{}, order: (*handler).addGroup, Password: true, Statuses: adminStatuses,
		Does:       "Adds a group; each request adds another one.",
		Parameters: []Parameter{{inBody, "nodes", `["n1","n2","n3"]`, "where its replicas are; without it where there is most room"}},
	},
	{
		Method: "DELETE", Path: "/v1/groups/{id}", Answer: controller.Reply{}, order: (*handler).removeGroup, Password: true, Statuses: adminStatuses,
		Does: "Removes a group. Refused while it owns slots.",
	},
	{
		Method: "POST", Path: "/v1/groups/{id}/leader", Answer: struct{}{}, order: (*handler).letLead, Password: true, Statuses: adminStatuses,
		Does:       "Hands the leadership of a group to the replica on a node.",
		Parameters: []Parameter{{inBody, "node", `"n2"`, "the node; required"}},
	},
	{
		Method: "POST", Path: "/v1/migrations", Answer: wire.Move{}, order: (*handler).moveSlots, Password: true, Statuses: adminStatuses,
		Does: "Moves slots to a group: begins a migration for each group that has some of them.",
		Parameters: []Parameter{
			{inBody, "slots", "[[0,99],[512,512]]", "ranges of slots; required"},
			{inBody, "to", "2", "the group; required"},
			{inBody, "reason", `"maintenance"`, "shown wherever the migration is"},
		},
	},
	{
		Method: "DELETE", Path: "/v1/migrations/{epoch}", Answer: controller.Reply{}, order: (*handler).cancelMigration, Password: true, Statuses: adminStatuses,
		Does: "Undoes the migration that began at this epoch.",
	},
	{
		Method: "PUT", Path: "/v1/balance", Answer: controller.Reply{}, order: (*handler).setBalance, Password: true, Statuses: adminStatuses,
		Does:       "Switches the balancer on or off.",
		Parameters: []Parameter{{inBody, "on", "false", "required"}},
	},
	{
		Method: "PUT", Path: "/v1/copies", Answer: controller.Reply{}, order: (*handler).setCopies, Password: true, Statuses: adminStatuses,
		Does:       "Changes how many nodes have a copy of each group. The cluster then makes and removes copies, one at a time; `copies` and `may_die` in `GET /v1/status` show the progress.",
		Parameters: []Parameter{{inBody, "copies", "5", "1, 3, 5 or 7; required"}},
	},
	{
		Method: "POST", Path: "/v1/upgrade", Answer: levelReply{}, order: (*handler).raise, Password: true, Statuses: adminStatuses,
		Does: "Ends an upgrade: raises the cluster's feature level to the highest that the node knows. Refused until all nodes know it.",
	},
	{
		Method: "POST", Path: "/v1/snapshots", Answer: struct{}{}, order: (*handler).takeSnapshots, Password: true,
		Statuses: []int{200, 400, 409},
		Does:     "Takes a snapshot of each replica with keys on this node.",
	},
	{
		Method: "PUT", Path: "/v1/snapshots/pause", Answer: struct{}{}, order: (*handler).pauseSnapshots, Password: true,
		Statuses:   []int{200, 400},
		Does:       "Suspends this node's automatic snapshots for a time, or until it restarts.",
		Parameters: []Parameter{{inBody, "for", `"1m"`, "at most 10m; 0s ends a pause; required"}},
	},
	{
		Method: "GET", Path: "/v1/log", Answer: traceState{}, order: (*handler).showTrace, Password: true, Statuses: []int{200, 400},
		Does: "The topics of this node's trace, and all possible ones.",
	},
	{
		Method: "PUT", Path: "/v1/log", Answer: traceState{}, order: (*handler).setTrace, Password: true, Statuses: []int{200, 400},
		Does: "Sets the topics of this node's trace, until the node stops.",
		Parameters: []Parameter{
			{inBody, "topics", `["commit","replication"]`, "topics, `[\"all\"]`, or `[]` for none; required"},
			{inBody, "sample", "1", "under load, trace one entry in so many; 1: all, 0: the default"},
		},
	},

	{
		Method: "GET", Path: "/v1/faults", Answer: []wire.FaultStatus{}, handle: (*handler).faults, Statuses: []int{200, 409, 500, 503, 504},
		Does: "The faults that are active. Here and on other routes, only admins see their patterns of keys and clients.",
	},
	{
		Method: "POST", Path: "/v1/faults", Answer: wire.FaultStatus{}, order: (*handler).beginFault, Password: true, Local: true, Statuses: adminStatuses,
		Does: "Begins a fault.",
		Parameters: []Parameter{
			{inBody, "fault", `"cut n1 n2"`, "its line; required"},
			{inBody, "for", `"10s"`, "how long; without it until it is healed"},
			{inBody, "noted", "true", "for a fault of processes: the client carries it out, and the nodes take note of it"},
			{inBody, "scripted", "true", "for hold and discard: while the balancer is off, leaders keep their role without progress"},
			{inBody, "force", "true", "even if no majority of a group keeps its data, which is refused otherwise"},
		},
	},
	{
		Method: "DELETE", Path: "/v1/faults", Answer: healed{}, order: (*handler).heal, Password: true, Local: true, Statuses: adminStatuses,
		Does: "Ends all faults. After a kill or pause through a node, it also brings the nodes back.", Parameters: healParameters,
	},
	{
		Method: "DELETE", Path: "/v1/faults/{id}", Answer: healed{}, order: (*handler).heal, Password: true, Local: true, Statuses: adminStatuses,
		Does: "Ends a fault.", Parameters: healParameters,
	},

	{
		Method: "GET", Path: specPath, handle: (*handler).openAPI, Answer: object{}, Statuses: []int{200},
		Does: "Describes all these requests in OpenAPI 3, from which tools make clients.",
	},
	{
		Method: "GET", Path: "/healthz", Answer: health{}, handle: (*handler).healthy, Health: true, Statuses: []int{200, 503},
		Does: "For supervisors: 503 if the node has failed and the process should be restarted.",
	},
	{
		Method: "GET", Path: "/readyz", Answer: health{}, handle: (*handler).ready, Health: true, Statuses: []int{200, 503},
		Does: "For load balancers: 503 while the node cannot serve linearizable reads.",
	},
	{
		Method: "GET", Path: "/metrics", Answer: plainText, handle: (*handler).metrics, Statuses: []int{200, 500},
		Does:       "Metrics for Prometheus.",
		Parameters: []Parameter{{inQuery, "name[]", "raftkv_commands_total", "only this one; may be given several times"}},
	},
	{
		Method: "GET", Path: "/debug/pprof/", handle: profile(pprof.Index), Profile: true, Password: true, Statuses: []int{200, 404},
		Does: "Go's profiles: a list, and behind it each by its name, such as `heap` or `goroutine`.",
	},
	{
		Method: "GET", Path: "/debug/pprof/profile", handle: profile(pprof.Profile), Profile: true, Password: true, Statuses: []int{200, 500},
		Does:       "Where the processors' time goes.",
		Parameters: []Parameter{{inQuery, "seconds", "10", "how long to look; without it 30"}},
	},
	{
		Method: "GET", Path: "/debug/pprof/trace", handle: profile(pprof.Trace), Profile: true, Password: true, Statuses: []int{200, 500},
		Does:       "A trace of Go's scheduler.",
		Parameters: []Parameter{{inQuery, "seconds", "10", "how long to look; without it 1"}},
	},
	{
		Method: "GET", Path: "/debug/pprof/symbol", handle: profile(pprof.Symbol), Profile: true, Password: true, Statuses: []int{200},
		Does: "Names of program counters, for `go tool pprof`.",
	},
}

// profile makes a route's handler of one of Go's.
func profile(next http.HandlerFunc) func(*handler, http.ResponseWriter, *http.Request) {
	return func(_ *handler, w http.ResponseWriter, r *http.Request) { next(w, r) }
}

// guarded reports whether cross-origin requests are rejected: the route reveals keys or memory, or changes something.
func (r *Route) guarded() bool { return r.Password || r.Method != http.MethodGet }

// Routes lists the requests that the API serves.
func Routes() []Route { return slices.Clone(routes) }

// register adds the routes to mux.
func (h *handler) register(mux *http.ServeMux) {
	for _, r := range routes {
		if r.Profile && !h.opts.Pprof {
			continue
		}
		answer := func(w http.ResponseWriter, request *http.Request) { r.handle(h, w, request) }
		if r.Password {
			answer = h.withAccount(answer)
		}
		if r.order != nil {
			answer = h.ordered(func(request *http.Request, o order) (any, error) { return r.order(h, request, o) })
		}
		if r.Answer == eventStream {
			answer = h.keepPlaces(answer)
		}
		answer = r.rejectUnknownParams(answer)
		if r.Local {
			answer = h.near(answer)
		}
		if h.needsPassword(&r) {
			answer = h.authorized(&r, answer)
		}
		if r.guarded() {
			answer = h.own(answer)
		}
		mux.HandleFunc(r.Method+" "+r.Path, answer)
	}
}
