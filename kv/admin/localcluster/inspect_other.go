//go:build !linux && !darwin

package localcluster

func inspectProcess(int) (info processInfo, known bool) { return info, false }
