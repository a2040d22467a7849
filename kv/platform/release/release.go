package release

import (
	"cmp"
	"go/version"
	"runtime/debug"
	"strings"
)

// Version is the number of this release. .ci/package/version.sh reads this line.
const Version = "1.6.0"

// Describe returns a program's version and, if it is known, its commit: "1.0.0 0123456789ab". The commit distinguishes builds
// of one version. The arguments come from the linker; empty ones default to Version and to the commit that Go has recorded.
func Describe(version, commit string) string {
	return strings.TrimSpace(cmp.Or(version, Version) + " " + cmp.Or(commit, recordedCommit()))
}

func recordedCommit() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	var commit, suffix string
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision" && len(s.Value) >= 12:
			commit = s.Value[:12]
		case s.Key == "vcs.modified" && s.Value == "true":
			suffix = "-dirty"
		}
	}
	if commit == "" {
		return ""
	}
	return commit + suffix
}

// OldestPeer is the oldest release whose nodes may run in one cluster with this one. The data of all releases can be opened.
const OldestPeer = "1.5.0"

// OlderPeerAdvice says how to upgrade a cluster with nodes before OldestPeer.
const OlderPeerAdvice = "upgrade all nodes to " + OldestPeer + " first, or stop all nodes and then start them with the new program"

// IsBeforeOldestPeer takes the result of a program's Describe. Programs before 1.0.0 name no version.
func IsBeforeOldestPeer(described string) bool {
	number, _, _ := strings.Cut(described, " ")
	return version.Compare("go"+number, "go"+OldestPeer) < 0
}
