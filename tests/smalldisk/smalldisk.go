// Package smalldisk gives a test a file system that can really be full: a tmpfs, which needs Linux and root.
package smalldisk
