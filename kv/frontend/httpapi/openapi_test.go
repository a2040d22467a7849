package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"raftkv/kv"
	"raftkv/kv/frontend/keylist"
	"raftkv/kv/replication/archive"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// fullNode answers everything with values that have all fields.
type fullNode struct{ fakeNode }

func (*fullNode) Status(context.Context) wire.Status                { return full[wire.Status]() }
func (*fullNode) Past(int64) wire.Past                              { return full[wire.Past]() }
func (*fullNode) Problem() string                                   { return "a disk is nearly full" }
func (*fullNode) Entries(uint32, uint64, int) (wire.Entries, error) { return full[wire.Entries](), nil }
func (*fullNode) Lines(uint32, time.Time, time.Time) (wire.Lines, error) {
	return wire.Lines{Node: "n1", Lines: []json.RawMessage{[]byte("{}")}}, nil
}
func (*fullNode) Map(uint64) (*shard.Map, error) { return new(shard.Map), nil }
func (*fullNode) Hot(context.Context, int) (wire.HotStatus, error) {
	return full[wire.HotStatus](), nil
}
func (*fullNode) PlanNow(context.Context) (wire.PlanStatus, error) {
	return full[wire.PlanStatus](), nil
}
func (*fullNode) Migrations(context.Context) (m []wire.Migration, _ error) {
	return full[[]wire.Migration](), nil
}
func (*fullNode) List(context.Context, keylist.Options) (kv.ListPage, error) {
	return full[kv.ListPage](), nil
}
func (*fullNode) Digest() (wire.Digest, error) { return full[wire.Digest](), nil }
func (*fullNode) DigestAt(context.Context, uint32, uint64) (wire.Digest, error) {
	return full[wire.Digest](), nil
}
func (*fullNode) History(context.Context, uint32, archive.Moment) (func(io.Writer) error, error) {
	return func(io.Writer) error { return nil }, nil
}

func (*fullNode) PauseTransactions(context.Context, time.Duration) error { return nil }

func (*fullNode) Backup(context.Context, uint32, []shard.Range, []byte) (func(io.Writer) error, error) {
	return func(w io.Writer) error { _, err := io.WriteString(w, "backup"); return err }, nil
}
func (*fullNode) Ready(context.Context) error        { return nil }
func (*fullNode) Failure() error                     { return nil }
func (*fullNode) Raise(context.Context) (int, error) { return 1, nil }
func (*fullNode) Invite(context.Context, bool) (wire.Invitation, error) {
	return full[wire.Invitation](), nil
}
func (*fullNode) Events(wire.EventPosition) ([]wire.Event, <-chan struct{}) { return nil, nil }
func (*fullNode) EventsEnd() (end wire.EventPosition)                       { return end }

// full returns a value in which nothing is empty.
func full[T any]() (out T) {
	fill(reflect.ValueOf(&out).Elem())
	return out
}

func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			return
		}
		for i := range v.NumField() {
			fill(v.Field(i))
		}
	case reflect.String:
		v.SetString("x")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Float64:
		v.SetFloat(math.Pi)
	case reflect.Int, reflect.Int32, reflect.Int64:
		v.SetInt(1)
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(1)
	}
}

// What GET /v1/openapi.json says is what requests are answered, with the examples as their
// parameters.
func TestAnswersAreAsDescribed(t *testing.T) {
	f := new(fullNode)
	h := New(f, Options{MaxValue: 1 << 20, Metrics: prometheus.NewRegistry(), Pprof: true})
	ask := func(method, path, body string) *httptest.ResponseRecorder {
		w, r := httptest.NewRecorder(), httptest.NewRequest(method, "http://127.0.0.1:8001"+path, strings.NewReader(body))
		r.RemoteAddr = "127.0.0.1:5"
		h.ServeHTTP(w, r)
		return w
	}
	var doc described
	if err := json.Unmarshal(ask("GET", specPath, "").Body.Bytes(), &doc); err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for _, r := range Routes() {
		operation, ok := doc.Paths[strings.ReplaceAll(r.Path, "...}", "}")][strings.ToLower(r.Method)]
		if !ok || names[operation.OperationID] {
			t.Errorf("%s %s: described %v, as %s", r.Method, r.Path, ok, operation.OperationID)
			continue
		}
		names[operation.OperationID] = true
		if r.Profile { // they take long
			continue
		}
		path := strings.NewReplacer("{key...}", "a//b", "{epoch}", "7", "{group}", "1", "{id}", "1").Replace(r.Path)
		w := ask(r.Method, path+exampleQuery(r), exampleBody(r))
		response, ok := operation.Responses[fmt.Sprint(w.Code)]
		if !ok || w.Code >= 300 {
			t.Errorf("%s %s is answered %d %s, described %v", r.Method, r.Path, w.Code, w.Body, ok)
			continue
		}
		kind, _, _ := strings.Cut(w.Header().Get("Content-Type"), ";")
		content, ok := response.Content[kind]
		if !ok && kind != "" {
			t.Errorf("%s %s: the answer is %s, described are %v", r.Method, r.Path, kind, response.Content)
		}
		if kind != "application/json" {
			continue
		}
		var answer any
		if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil {
			t.Fatal(err)
		}
		for _, wrong := range doc.check(r.Path, content.Schema, answer) {
			t.Error(wrong)
		}
	}
}

func exampleQuery(r Route) string {
	query := "?"
	for _, p := range r.Parameters {
		if p.In == inQuery && p.Name != "format" {
			query += p.Name + "=" + p.Example + "&"
		}
	}
	return strings.TrimRight(query, "?&")
}

func exampleBody(r Route) string {
	var fields []string
	for _, p := range r.Parameters {
		if p.In == inBody {
			fields = append(fields, fmt.Sprintf("%q:%s", p.Name, p.Example))
		}
	}
	if len(fields) == 0 && r.Takes == "" {
		return ""
	}
	return "{" + strings.Join(fields, ",") + "}"
}

// described is what a test needs of an OpenAPI document.
type described struct {
	Paths map[string]map[string]struct {
		OperationID string
		Responses   map[string]struct {
			Content map[string]struct{ Schema schema }
		}
	}
	Components struct{ Schemas map[string]schema }
}

type schema struct {
	Ref                  string `json:"$ref"`
	Type                 string
	Nullable             bool
	Properties           map[string]schema
	AdditionalProperties *schema
	Items                *schema
	Required             []string
}

// check says where a value is not as its schema has it.
func (d *described) check(at string, s schema, value any) (wrong []string) {
	if name, ok := strings.CutPrefix(s.Ref, "#/components/schemas/"); ok {
		s, ok = d.Components.Schemas[name]
		if !ok {
			return []string{at + ": there is no " + name}
		}
	}
	kind := "null"
	switch value := value.(type) {
	case map[string]any:
		kind = "object"
		for _, name := range s.Required {
			if _, ok := value[name]; !ok {
				wrong = append(wrong, at+" lacks "+name)
			}
		}
		for name, field := range value {
			if known, ok := s.Properties[name]; ok {
				wrong = append(wrong, d.check(at+"."+name, known, field)...)
			} else if s.Properties != nil {
				wrong = append(wrong, at+" has "+name)
			}
		}
	case []any:
		kind = "array"
		for i, element := range value {
			wrong = append(wrong, d.check(fmt.Sprint(at, "[", i, "]"), *s.Items, element)...)
		}
	case string:
		kind = "string"
	case bool:
		kind = "boolean"
	case float64:
		kind = "number"
		if value == math.Trunc(value) && s.Type == "integer" {
			kind = "integer"
		}
	}
	if kind != s.Type && !(kind == "null" && s.Nullable) {
		wrong = append(wrong, fmt.Sprintf("%s is %s, described as %s", at, kind, s.Type))
	}
	return wrong
}

// All routes of the table are in the document, and no others.
func TestDescribesAllRoutes(t *testing.T) {
	var want, got []string
	for _, r := range Routes() {
		want = append(want, strings.ToLower(r.Method)+" "+strings.ReplaceAll(r.Path, "...}", "}"))
	}
	for path, operations := range describe()["paths"].(object) {
		for method := range operations.(object) {
			got = append(got, method+" "+path)
		}
	}
	slices.Sort(want)
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("described are %q, want %q", got, want)
	}
}
