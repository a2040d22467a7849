package page

import (
	"encoding/json"
	"fmt"
	"io"
	"unicode/utf8"

	"raftkv/kv/ui/tour"
)

// WritePlayground writes the page as one HTML file whose cluster is simulated in a worker. host is compressed with gzip,
// and module by package pack; build names the module. notices are the licence notices, as plain text.
func WritePlayground(w io.Writer, build, notices string, host, module []byte) error {
	const element = `<script type="application/octet-stream" id=%q data-build=%q>%s</script>`
	stops, err := json.Marshal(tour.Stops) // a link to a stop must find its scenario before any cluster runs
	if err != nil {
		return err
	}
	data := fmt.Sprintf(`<p id="loading">Loading the playground … <progress></progress></p>
<script type="application/json" id="stops">%s</script>`, stops)
	data += fmt.Sprintf(element+"\n"+element, "host", build, sevenBits(host), "module", build, sevenBits(module))
	data += noticesElement(notices)
	return writeFile(w, "raftkv playground", ` 'wasm-unsafe-eval'; worker-src blob:`, data)
}

// sevenBits encodes data with seven bits in each character, which is an eighth shorter than base64. The three characters
// that HTML would change or take for markup are moved up by 128. web/sources/worker.js decodes it.
func sevenBits(data []byte) (text []byte) {
	var pending, bits rune
	put := func(c rune) {
		if c &= 0x7f; c == 0 || c == '\r' || c == '<' {
			c += 0x80
		}
		text = utf8.AppendRune(text, c)
	}
	for _, b := range data {
		for pending, bits = pending&0xff<<8|rune(b), bits+8; bits >= 7; bits -= 7 {
			put(pending >> (bits - 7))
		}
	}
	if bits > 0 {
		put(pending << (7 - bits))
	}
	return text
}
