package fsm

import "raftkv/kv/redis/store"

// prefetchWindow holds the next commands of an entry. They are parsed as a batch, so that the store can prefetch their
// keys before the first one runs (see store.Store.Prefetch).
type prefetchWindow struct {
	commands [store.PrefetchBatch][][]byte
	keys     [store.PrefetchBatch][]byte
}

// each is EachCommand with prefetching: before it runs a batch, it passes the first argument of each command to
// prefetch. That argument is usually a key; prefetching anything else is harmless.
func (w *prefetchWindow) each(payload []byte, maxArgs int, prefetch func(keys [][]byte), fn func(args [][]byte)) error {
	var err error
	for len(payload) > 0 && err == nil {
		n, keys := 0, 0
		for n < len(w.commands) && len(payload) > 0 {
			if w.commands[n], payload, err = nextCommand(payload, w.commands[n], maxArgs); err != nil {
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
			prefetch(w.keys[:keys])
		}
		for _, args := range w.commands[:n] {
			fn(args)
		}
	}
	return err
}

// maxReusedArgs is the capacity of the largest argument slice that is reused. The limit keeps reset cheap, which clears
// all slices after each entry.
const maxReusedArgs = 64

// reset drops all references to the entry, so that its memory can be collected.
func (w *prefetchWindow) reset() {
	for i, args := range w.commands {
		if cap(args) > maxReusedArgs {
			w.commands[i] = nil
		}
		clear(w.commands[i][:cap(w.commands[i])])
	}
	clear(w.keys[:])
}
