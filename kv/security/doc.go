// Package security holds authentication and authorization: users and permissions (access), passwords (password), TLS
// certificates (certs), the shared secret of a cluster's nodes (clustersecret), and protection against cross-origin
// requests (crossorigin).
//
// Begin with access.
package security
