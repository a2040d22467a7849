package httpapi

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"raftkv/kv"
	"raftkv/kv/redis/command"
)

// A key's ETag is its quoted version. If-Match and If-None-Match become conditions of SET and DEL, so the state machine
// performs an atomic compare-and-swap.

const (
	errCondition       = "ERR unsupported condition: use If-Match with * or ETags returned by GET, or If-None-Match: * with PUT"
	errVersionMismatch = "CHANGED the key's version does not match the request's condition: nothing was done"
)

func setETag(w http.ResponseWriter, version int64) {
	w.Header().Set("ETag", `"`+strconv.FormatInt(version, 10)+`"`)
}

// condition is a request's precondition on the key's version.
type condition struct {
	given    bool
	versions []string // one of them; none: any, or no key if absent is set
	absent   bool
}

func conditionOf(r *http.Request) (c condition, ok bool) {
	match, none := r.Header.Values("If-Match"), r.Header.Values("If-None-Match")
	switch {
	case len(match)+len(none) == 0:
		return c, true
	case len(match) > 0 && len(none) > 0:
		return c, false
	case len(none) > 0:
		return condition{given: true, absent: true}, len(none) == 1 && none[0] == "*"
	}
	return matchOf(match)
}

// matchOf reads If-Match. A weak tag names a version, too: proxies that compress answers make them of
// strong ones.
func matchOf(match []string) (c condition, ok bool) {
	c.given = true
	if len(match) == 1 && match[0] == "*" {
		return c, true
	}
	for tag := range strings.SplitSeq(strings.Join(match, ","), ",") {
		tag, begun := strings.CutPrefix(strings.TrimPrefix(strings.TrimSpace(tag), "W/"), `"`)
		tag, ended := strings.CutSuffix(tag, `"`)
		if _, err := strconv.ParseUint(tag, 10, 63); err != nil || !begun || !ended || tag == "0" {
			return c, false
		}
		c.versions = append(c.versions, tag)
	}
	return c, true
}

// expectedVersion returns the version that a write requires, or "" for any. The state machine compares against a single
// version, so from a list it picks the one that the key has now.
func (h *handler) expectedVersion(r *http.Request, c condition) string {
	if len(c.versions) == 0 {
		return ""
	}
	if len(c.versions) > 1 {
		reply := h.execute(r, "RAFTKV.VERSION", []byte(r.PathValue("key")))
		if now := strconv.FormatInt(reply.Int, 10); reply.Kind == kv.Int && slices.Contains(c.versions, now) {
			return now
		}
	}
	return c.versions[0]
}

// setOptions returns the options of SET that express the condition for the given version.
func (c condition) setOptions(version string) [][]byte {
	switch {
	case !c.given:
		return nil
	case c.absent:
		return [][]byte{[]byte("NX")}
	case version == "":
		return [][]byte{[]byte("XX")}
	}
	return [][]byte{[]byte("IFVERSION"), []byte(version)}
}

// notModified reports whether If-None-Match shows that the client already has this version.
func notModified(r *http.Request, version int64) bool {
	for _, header := range r.Header.Values("If-None-Match") {
		for tag := range strings.SplitSeq(header, ",") {
			tag = strings.TrimPrefix(strings.TrimSpace(tag), "W/")
			if tag == "*" || tag == `"`+strconv.FormatInt(version, 10)+`"` {
				return true
			}
		}
	}
	return false
}

// lacksVersions tells whether a command was refused because the cluster has no versions yet.
func lacksVersions(r *kv.Reply) bool {
	return r.Kind == kv.Error && command.LacksVersions(kv.ReplyError(r.Str))
}

// answerConditional sets the ETag, and reports whether it has answered the request with 304 or 412.
func answerConditional(w http.ResponseWriter, r *http.Request, wanted condition, version int64) bool {
	setETag(w, version)
	w.Header().Set("Cache-Control", "no-cache") // caches must revalidate before each use
	switch {
	case len(wanted.versions) > 0 && !slices.Contains(wanted.versions, strconv.FormatInt(version, 10)):
		writeError(w, http.StatusPreconditionFailed, errVersionMismatch)
	case notModified(r, version):
		w.WriteHeader(http.StatusNotModified)
	default:
		return false
	}
	return true
}
