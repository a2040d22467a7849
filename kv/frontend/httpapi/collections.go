package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"unicode/utf8"

	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/rdb"
)

// getCollection returns a list, hash, set or sorted set as JSON. That takes several commands, so the response has an
// ETag only if the key's version is the same before and after them.
func (h *handler) getCollection(w http.ResponseWriter, r *http.Request, key []byte, wanted condition) {
	before := h.execute(r, "RAFTKV.VERSION", key)
	if !answered(w, &before) || before.Int != 0 && answerConditional(w, r, wanted, before.Int) {
		return
	}
	w.Header().Del("ETag")
	is := h.execute(r, "TYPE", key)
	if !answered(w, &is) {
		return
	}
	words := execute.ReadCommand(string(is.Str), key)
	reply := h.execute(r, string(words[0]), words[1:]...)
	if !answered(w, &reply) {
		return
	}
	after := h.execute(r, "RAFTKV.VERSION", key)
	switch {
	case !answered(w, &after):
		return
	case after.Int == before.Int && after.Int != 0:
		setETag(w, after.Int)
	case len(wanted.versions) > 0:
		writeError(w, http.StatusPreconditionFailed, errVersionMismatch)
		return
	}
	if string(words[0]) == "GET" || len(reply.Elems) == 0 && after.Int != before.Int { // it has gone meanwhile
		writeError(w, http.StatusServiceUnavailable, "BUSY the key was replaced while it was read: try again")
		return
	}
	out, text := execute.JSON(string(is.Str), &reply)
	if !text {
		writeError(w, http.StatusBadRequest, "ERR the "+string(is.Str)+" contains binary data that JSON cannot represent: "+
			"read it with a Redis client")
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(append(out, '\n')) // an error means that the client has gone
}

// bodyFormats describes the body of a PUT for each type. A GET returns the same format.
var bodyFormats = map[string]string{
	"hash": `an object of strings, such as {"name":"Ann"}`,
	"list": `an array of strings, such as ["a","b"]`,
	"set":  `an array of strings, such as ["a","b"]`,
	"zset": `an array such as [{"member":"a","score":1.5}]`,
}

var (
	errNoJSON      = errors.New("the request body is not valid JSON")
	errWrongFormat = errors.New("the JSON in the request body does not match the collection type")
)

// dumpFromJSON converts a JSON collection to the format of DUMP. Elements keep their order; of duplicates the last
// wins.
func dumpFromJSON(kind string, body []byte) ([]byte, error) {
	if bodyFormats[kind] == "" {
		return nil, fmt.Errorf("ERR invalid type=%.40s: use string, hash, list, set or zset", kind)
	}
	elements, err := elementsOf(kind, body)
	switch {
	case err != nil:
		return nil, fmt.Errorf("ERR the request body for a %s must be %s: %w", kind, bodyFormats[kind], err)
	case len(elements) == 0:
		return nil, fmt.Errorf("ERR a %s cannot be empty: delete the key instead", kind)
	}
	return rdb.DumpElements(kind, elements), nil
}

func elementsOf(kind string, body []byte) (out []rdb.Element, err error) {
	if !json.Valid(body) || !utf8.Valid(body) {
		return nil, errNoJSON
	}
	in := json.NewDecoder(bytes.NewReader(body))
	in.DisallowUnknownFields()
	if first, _ := in.Token(); first != json.Delim('{') && kind == "hash" || first != json.Delim('[') && kind != "hash" {
		return nil, errWrongFormat
	}
	places := make(map[string]int)
	for n := 1; in.More(); n++ {
		e, ok := nextElement(kind, in)
		if !ok {
			return nil, fmt.Errorf("element %d of the JSON body has the wrong type or format", n)
		}
		if at, twice := places[string(e.Name)]; twice {
			out[at] = e
			continue
		}
		if kind != "list" {
			places[string(e.Name)] = len(out)
		}
		out = append(out, e)
	}
	return out, nil
}

func nextElement(kind string, in *json.Decoder) (e rdb.Element, ok bool) {
	text := func() ([]byte, bool) {
		token, _ := in.Token() // the JSON is valid
		s, ok := token.(string)
		return []byte(s), ok
	}
	if kind != "zset" {
		if e.Name, ok = text(); ok && kind == "hash" {
			e.Value, ok = text()
		}
		return e, ok
	}
	var scored struct {
		Member *string
		Score  json.RawMessage // a number, or "inf" or "-inf"
	}
	if in.Decode(&scored) != nil || scored.Member == nil {
		return e, false
	}
	score, err := strconv.ParseFloat(string(bytes.Trim(scored.Score, `"`)), 64)
	return rdb.Element{Name: []byte(*scored.Member), Score: score}, err == nil && !math.IsNaN(score)
}
