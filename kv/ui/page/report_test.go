package page

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"regexp"
	"strings"
	"testing"
)

func TestReport(t *testing.T) {
	var file bytes.Buffer
	err := WriteReport(&file, [][]byte{
		[]byte(`{"at_ms":1,"say":{"text":"</script><script>alert(1)</script>"},"order":"raftkv up","steps":[1]}`),
		[]byte(`{"at_ms":2,"say":{"text":"</script><script>alert(1)</script>"},"steps":[1]}`),
	})
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(file.String(), "alert(1)") {
		t.Error("a text of the run stands in the file as it is")
	}
	if away := regexp.MustCompile(`(?i)(src|href)=|url\((?:[^d]|d[^a])|@import`).FindString(file.String()); away != "" {
		t.Errorf("the file refers to something outside: %s", away)
	}
	for _, licence := range []string{"The MIT License", "Apache License", "SIL OPEN FONT LICENSE"} {
		if !strings.Contains(file.String(), licence) {
			t.Errorf("the file lacks the notice %q", licence)
		}
	}
	run := regexp.MustCompile(`id="run">([^<]*)</script>`).FindStringSubmatch(file.String())
	if run == nil {
		t.Fatal("there is no run")
	}
	packed, err := base64.StdEncoding.DecodeString(run[1])
	if err != nil {
		t.Fatal(err)
	}
	zip, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	var scenes []map[string]any
	if err := json.NewDecoder(zip).Decode(&scenes); err != nil {
		t.Fatal(err)
	}
	// What is as before is left out, what is gone is null, and news are news each time.
	again, known := scenes[1]["order"]
	if len(scenes) != 2 || scenes[1]["say"] != nil || again != nil || !known || scenes[1]["steps"] == nil {
		t.Errorf("the run is %v", scenes)
	}
}

func TestReportOfNothing(t *testing.T) {
	for _, scenes := range [][][]byte{nil, {[]byte("no JSON")}} {
		if err := WriteReport(&bytes.Buffer{}, scenes); err == nil {
			t.Errorf("a report of %q", scenes)
		}
	}
}
