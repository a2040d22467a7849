// Package release names the release that this source belongs to, and the oldest one that it can share a cluster with.
//
// A .deb or .rpm file has the version X.Y.Z+TIME.COMMIT, so that the package of a later commit upgrades an earlier one, or X.Y.Z if it
// was built without git.
package release
