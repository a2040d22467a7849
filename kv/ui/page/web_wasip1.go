package page

import "embed"

// web is empty in the simulator's module: the playground's file has the page already.
var web embed.FS
