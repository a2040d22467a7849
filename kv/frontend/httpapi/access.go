package httpapi

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"raftkv/kv/security/access"
)

// role returns the role that a route requires: Route.Role, or admin for a protected route without one.
func (r *Route) role() access.Role {
	if r.Role == access.None && r.Password {
		return access.Admin
	}
	return r.Role
}

// needsPassword reports whether the route requires authentication when the node has a password.
func (h *handler) needsPassword(r *Route) bool {
	return r.Password || h.opts.ProtectStatus && !r.Health
}

// authorized admits users who have the route's role and may access the requested keys.
func (h *handler) authorized(r *Route, next http.HandlerFunc) http.HandlerFunc {
	role := r.role()
	if role == access.None {
		role = access.Read
	}
	return func(w http.ResponseWriter, request *http.Request) {
		u := authenticate(h.opts.Access, w, request)
		switch key, keyed := request.PathValue("key"), strings.Contains(r.Path, "{key"); {
		case u == nil:
		case !u.May(role):
			writeError(w, http.StatusForbidden, "NOPERM this request requires the "+string(role)+" role, which user "+u.Name+" does not have")
		case keyed && !u.MayTouch([]byte(key)), r.Names && !u.HasAllKeys():
			writeError(w, http.StatusForbidden, "NOPERM No permissions to access a key")
		default:
			ctx, end := h.opts.Access.While(request.Context(), u, func(now *access.User) bool { return now.May(role) && (!r.Names || now.HasAllKeys()) })
			defer end()
			next(w, request.WithContext(context.WithValue(ctx, userKey{}, u)))
		}
	}
}

// userKey is the context key of the user that authorized has admitted.
type userKey struct{}

// Authorized asks for the password of an admin, as basic auth or as a bearer token, before it
// lets a request pass.
func Authorized(gate *access.Authenticator) func(http.Handler) http.Handler {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch u := authenticate(gate, w, r); {
			case u == nil:
			case !u.May(access.Admin):
				writeError(w, http.StatusForbidden, "NOPERM this request requires the admin role, which user "+u.Name+" does not have")
			default:
				ctx, end := gate.While(r.Context(), u, func(now *access.User) bool { return now.May(access.Admin) })
				defer end()
				next.ServeHTTP(w, r.WithContext(ctx))
			}
		})
	}
}

// authenticate returns the user of a request, or writes an error and returns nil.
func authenticate(gate *access.Authenticator, w http.ResponseWriter, r *http.Request) *access.User {
	u, err := loginAndReport(gate, w, r)
	if errors.Is(err, access.ErrUsersStale) {
		writeDown(w, err)
		return nil
	}
	if err != nil {
		w.Header().Set("WWW-Authenticate", `Basic realm="raftkv"`)
		writeError(w, http.StatusUnauthorized, "NOAUTH give the node's password: curl -u :PASSWORD, or that of a user: curl -u USER:PASSWORD")
		return nil
	}
	return u
}

// loginAndReport is login for a request whose response shows whether the password was right.
func loginAndReport(gate *access.Authenticator, w http.ResponseWriter, r *http.Request) (*access.User, error) {
	u, err := login(gate, r)
	if errors.Is(err, access.ErrInvalidCredentials) {
		name, _, _ := r.BasicAuth()
		gate.Refused(r.RemoteAddr, name)
		w.Header().Set("Connection", "close") // as on the Redis port: each guess costs a new connection
	}
	return u, err
}

// login finds the user by basic auth, or by a bearer token: the password of the user default, or
// USER:PASSWORD. With the password of default any name will do.
func login(gate *access.Authenticator, r *http.Request) (*access.User, error) {
	if gate.Open() {
		return access.Default(), nil
	}
	name, password, given := r.BasicAuth()
	if !given {
		token, bearer := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
		if !bearer {
			return nil, errors.New("no password was given")
		}
		if u, err := gate.Login(r.RemoteAddr, access.DefaultName, token); err == nil {
			return u, nil
		}
		name, password, _ = strings.Cut(token, ":")
	}
	var u *access.User
	err := access.ErrInvalidCredentials
	known := gate.Users().Get(name) != nil
	if known {
		if u, err = gate.Login(r.RemoteAddr, name, password); err == nil {
			return u, nil
		}
	}
	if u, wrong := gate.Login(r.RemoteAddr, access.DefaultName, password); wrong == nil {
		return u, nil
	}
	if known || name == "" {
		return nil, err
	}
	return gate.Login(r.RemoteAddr, name, password) // another node may have just made the user
}
