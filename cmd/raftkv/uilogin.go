package main

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/admin/operate"
	"raftkv/kv/frontend/httpapi"
	"raftkv/kv/platform/timing"
	"raftkv/kv/security/access"
	"raftkv/kv/security/password"
)

const (
	// adminOnlyPath is a cheap request that any node answers, but only for an admin.
	adminOnlyPath = "/v1/trace/0?from=0&to=0"
	// loginInterval bounds the wait for one node's verdict, and is how often a stream's user is checked again.
	loginInterval = 2 * time.Second
)

// adminsOf restricts a separately served page to the cluster's administrators. This process checks its own password, so
// that login works while all nodes are down. Other users are checked by the nodes.
func adminsOf(c *operate.Target) func(http.Handler) http.Handler {
	gate := &access.Authenticator{Passwords: cmp.Or(c.Web.Passwords, password.Fixed(c.Password))}
	return func(next http.Handler) http.Handler {
		own := httpapi.Authorized(gate)(next)
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			name, secret, basic := r.BasicAuth()
			if token, bearer := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); !basic && bearer {
				if _, err := gate.Login(r.RemoteAddr, access.DefaultName, token); err != nil {
					name, secret, _ = strings.Cut(token, ":")
				}
			}
			if _, err := gate.Login(r.RemoteAddr, access.DefaultName, secret); err == nil || name == "" || secret == "" {
				own.ServeHTTP(w, r)
				return
			}
			switch askAboutAdmin(r.Context(), c, name, secret) {
			case http.StatusOK:
				serveWhileAdmin(w, r, next, func(ctx context.Context) int { return askAboutAdmin(ctx, c, name, secret) })
			case http.StatusUnauthorized:
				own.ServeHTTP(w, r) // it asks for the password
			case http.StatusForbidden:
				http.Error(w, "NOPERM this request requires the admin role", http.StatusForbidden)
			default:
				http.Error(w, "no node is available to authenticate this user: try again, or log in as the user 'default'",
					http.StatusServiceUnavailable)
			}
		})
	}
}

// serveWhileAdmin ends a long request, such as the page's stream, when a node refuses its user.
func serveWhileAdmin(w http.ResponseWriter, r *http.Request, next http.Handler, ask func(context.Context) int) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer timing.Background(ctx, func(ctx context.Context) {
		for timing.Pause(ctx, loginInterval); ctx.Err() == nil; timing.Pause(ctx, loginInterval) {
			if code := ask(ctx); code == http.StatusUnauthorized || code == http.StatusForbidden {
				cancel()
			}
		}
	})()
	next.ServeHTTP(w, r.WithContext(ctx))
}

// askAboutAdmin returns the first verdict of a node on a user: 200, 401 or 403. It returns 503 if there is none.
func askAboutAdmin(ctx context.Context, c *operate.Target, name, secret string) int {
	web := c.Web
	web.User, web.Passwords = name, nil
	for _, addr := range addrsOf(c) {
		ctx, cancel := context.WithTimeout(ctx, loginInterval)
		err := nodeclient.Question{Addr: addr, Path: adminOnlyPath, Password: secret, Web: web}.Into(ctx, nil)
		cancel()
		refusal, refused := errors.AsType[*nodeclient.Refusal](err)
		switch {
		case err == nil:
			return http.StatusOK
		case refused && (refusal.Code == http.StatusUnauthorized || refusal.Code == http.StatusForbidden):
			return refusal.Code
		}
	}
	return http.StatusServiceUnavailable
}
