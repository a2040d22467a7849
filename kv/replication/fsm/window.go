package fsm

import "raftkv/kv/redis/store"

// window holds the next commands of an entry. They are read together, so that the store can
// fetch the memory of all of them at once (see store.Expect).
type window struct {
	commands [store.Window][][]byte
	keys     [store.Window][]byte
}

// each is EachCommand, and tells expect of the first arguments of the next commands before it
// executes them: most are keys.
func (w *window) each(payload []byte, expect func(keys [][]byte), fn func(args [][]byte)) error {
	var err error
	for len(payload) > 0 && err == nil {
		n, keys := 0, 0
		for n < len(w.commands) && len(payload) > 0 {
			if w.commands[n], payload, err = nextCommand(payload, w.commands[n]); err != nil {
				break
			}
			if len(w.commands[n]) == 0 {
				continue
			}
			if args := w.commands[n]; len(args) > 1 {
				w.keys[keys] = args[1]
				keys++
			}
			n++
		}
		if keys > 1 {
			expect(w.keys[:keys])
		}
		for _, args := range w.commands[:n] {
			fn(args)
		}
	}
	return err
}

// longestKept is how many arguments a command has at most whose space is used again: all of it is
// cleared after each entry.
const longestKept = 64

// forget lets go of the entry's memory.
func (w *window) forget() {
	for i, args := range w.commands {
		if cap(args) > longestKept {
			w.commands[i] = nil
		}
		clear(w.commands[i][:cap(w.commands[i])])
	}
	clear(w.keys[:])
}
