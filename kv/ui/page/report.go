package page

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"io"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

// WriteReport writes a run as one HTML file that shows it without a server: the page, and scenes
// as JSON, oldest first.
func WriteReport(w io.Writer, scenes [][]byte) error {
	if len(scenes) == 0 {
		return errors.New("cannot write the report: no cluster state has been recorded yet")
	}
	run, err := pack(scenes)
	if err != nil {
		return err
	}
	notices, err := vendorNotices()
	if err != nil {
		return err
	}
	return writeFile(w, "raftkv: a run", "", `<script type="application/json" id="run">`+run+`</script>`+noticesElement(notices))
}

// vendorNotices returns the licences of the libraries and the font that the page contains.
func vendorNotices() (string, error) {
	var all strings.Builder
	names, err := fs.Glob(web, "web/vendor/*.LICENSE")
	for _, name := range names {
		text, _ := fs.ReadFile(web, name) // it was listed
		fmt.Fprintf(&all, "\n%s\n\n%s", path.Base(name), text)
	}
	return all.String(), err
}

func noticesElement(notices string) string {
	return `<template id="notices">` + html.EscapeString(notices) + `</template>`
}

// writeFile writes the page as one file. policy continues the sources of scripts, and data are elements for them to read.
func writeFile(w io.Writer, title, policy, data string) error {
	style, err := inlineStyles()
	if err != nil {
		return err
	}
	modules, err := inlineModules()
	if err != nil {
		return err
	}
	// The policy proves that the file asks nobody for anything. All that is not ours is encoded,
	// so nothing can end an element early.
	_, err = fmt.Fprintf(w, `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; font-src data:;
  script-src 'unsafe-inline' data:%s">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>%s</title>
<style>%s</style>
<script type="importmap">%s</script>
<body>
%s
<script type="module">import 'main.js'</script>
</body>
</html>
`, policy, title, style, modules, data)
	return err
}

// pack returns scenes as the gzip of a JSON list, in base64. Each has only what differs from the
// one before; page and reader agree on that in web/sources/replay.js.
func pack(scenes [][]byte) (string, error) {
	var packed bytes.Buffer
	zip, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	if err != nil {
		return "", err
	}
	last := map[string]json.RawMessage{}
	for i, text := range scenes {
		var now map[string]json.RawMessage
		if err := json.Unmarshal(text, &now); err != nil {
			return "", fmt.Errorf("cannot decode frame %d of the recording: %w", i, err)
		}
		between := byte(',')
		if i == 0 {
			between = '['
		}
		body, err := json.Marshal(diffFields(last, now))
		if err != nil {
			return "", err
		}
		if _, err := zip.Write(append([]byte{between}, body...)); err != nil {
			return "", err
		}
		last = now
	}
	if _, err := zip.Write([]byte{']'}); err != nil {
		return "", err
	}
	if err := zip.Close(); err != nil {
		return "", err
	}
	return base64.StdEncoding.EncodeToString(packed.Bytes()), nil
}

// diffFields returns the fields of now that differ from last. A removed field is null.
func diffFields(last, now map[string]json.RawMessage) map[string]json.RawMessage {
	out := map[string]json.RawMessage{}
	for name, value := range now {
		// These are news already.
		if name == "steps" || name == "events" || name == "films" || !bytes.Equal(last[name], value) {
			out[name] = value
		}
	}
	for name := range last {
		if _, still := now[name]; !still {
			out[name] = json.RawMessage("null")
		}
	}
	return out
}

var cssURL = regexp.MustCompile(`url\(([^)]+)\)`)

// inlineStyles returns all styles, with the fonts inside.
func inlineStyles() (string, error) {
	var all strings.Builder
	names, err := fs.Glob(web, "web/*.css")
	for _, name := range names {
		text, _ := fs.ReadFile(web, name) // it was listed
		all.Write(cssURL.ReplaceAllFunc(text, func(ref []byte) []byte {
			file := string(cssURL.FindSubmatch(ref)[1])
			body, e := fs.ReadFile(web, path.Join("web", file))
			err = errors.Join(err, e)
			return []byte("url(" + dataURL(file, body) + ")")
		}))
	}
	return all.String(), err
}

var relativeImport = regexp.MustCompile(` from '(\.[^']+)'`)

// inlineModules returns an import map with all scripts inside. Modules with such addresses cannot
// name others relative to themselves, so they name them as the map does.
func inlineModules() ([]byte, error) {
	imports := map[string]string{}
	err := fs.WalkDir(web, "web", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(file) != ".js" {
			return err
		}
		text, err := fs.ReadFile(web, file)
		name := strings.TrimPrefix(file, "web/")
		text = relativeImport.ReplaceAllFunc(text, func(from []byte) []byte {
			return []byte(" from '" + path.Join(path.Dir(name), string(relativeImport.FindSubmatch(from)[1])) + "'")
		})
		imports[name] = dataURL(file, text)
		return err
	})
	if err != nil {
		return nil, err
	}
	return json.Marshal(map[string]any{"imports": imports})
}

func dataURL(name string, body []byte) string {
	kind, _, _ := strings.Cut(mediaTypes[path.Ext(name)], ";")
	return "data:" + kind + ";base64," + base64.StdEncoding.EncodeToString(body)
}
