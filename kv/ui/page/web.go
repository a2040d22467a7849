//go:build !wasip1

package page

import "embed"

// web holds the page as browsers take it: there is nothing to build.
//
//go:embed web
var web embed.FS
