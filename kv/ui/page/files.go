package page

import (
	"crypto/sha256"
	"encoding/hex"
	"io/fs"
	"net/http"
	"path"
	"strings"
)

// mediaTypes are the media types of the files that are served; others are not.
var mediaTypes = map[string]string{
	".html":  "text/html; charset=utf-8",
	".css":   "text/css; charset=utf-8",
	".js":    "text/javascript; charset=utf-8",
	".svg":   "image/svg+xml",
	".woff2": "font/woff2",
}

func (h *handler) index(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Security-Policy", contentSecurityPolicy(h.addresses(r.Context())))
	w.Header().Set("Referrer-Policy", "no-referrer")
	serveFile(w, r, "index.html")
}

// contentSecurityPolicy restricts the page to its own resources, and to liveness probes of the neighbouring nodes.
func contentSecurityPolicy(neighbours []string) string {
	connect := strings.Join(append([]string{"'self'"}, neighbours...), " ")
	return "default-src 'none'; script-src 'self'; style-src 'self'; font-src 'self'; img-src 'self'; connect-src " + connect +
		"; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
}

func (h *handler) file(w http.ResponseWriter, r *http.Request) { serveFile(w, r, r.PathValue("file")) }

func serveFile(w http.ResponseWriter, r *http.Request, name string) {
	kind := mediaTypes[path.Ext(name)]
	text, err := fs.ReadFile(web, path.Join("web", name))
	if err != nil || kind == "" {
		writeError(w, http.StatusNotFound, "NOTFOUND there is no such file")
		return
	}
	sum := sha256.Sum256(text)
	tag := `"` + hex.EncodeToString(sum[:8]) + `"`
	w.Header().Set("ETag", tag)
	w.Header().Set("Cache-Control", "no-cache") // another version may serve here next time
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if strings.Contains(r.Header.Get("If-None-Match"), tag) {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	w.Header().Set("Content-Type", kind)
	w.Write(text) //nolint:errcheck // the client has gone
}
