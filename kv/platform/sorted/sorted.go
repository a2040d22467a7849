// Package sorted provides in-memory sorted sets, which are B-trees of github.com/tidwall/btree.
//
// Set is an interface for the sake of build times. Go compiles all methods of a generic type again in every package that
// imports a struct with a field of that type, even an unexported one. For the B-trees of the store that is about a
// thousand functions in each of fifty packages.
package sorted

import "github.com/tidwall/btree"

// Set is a sorted set. It is not safe for concurrent use, unless all users only read.
type Set[T any] interface {
	Len() int
	Get(item T) (found T, ok bool)
	GetAt(index int) (found T, ok bool)
	Min() (found T, ok bool)
	// Ceiling returns the least item that is not less than from. Unlike Ascend with a closure, it allocates nothing.
	Ceiling(from T) (found T, ok bool)
	// Scan calls fn for each item in ascending order, until fn returns false. Ascend begins at from.
	Scan(fn func(T) bool)
	Ascend(from T, fn func(T) bool)

	Set(item T) (old T, replaced bool)
	// Load is Set, but faster for items that come in ascending order.
	Load(item T) (old T, replaced bool)
	Delete(item T) (old T, deleted bool)
	PopMin() (old T, deleted bool)
	Clear()
	// Copy takes constant time, and counts as a write.
	Copy() Set[T]
}

// New returns an empty set with the order of less.
func New[T any](less func(a, b T) bool) Set[T] {
	return tree[T]{btree.NewBTreeGOptions(less, btree.Options{NoLocks: true})}
}

type tree[T any] struct{ *btree.BTreeG[T] }

func (t tree[T]) Copy() Set[T] { return tree[T]{t.BTreeG.Copy()} }

func (t tree[T]) Ceiling(from T) (found T, ok bool) {
	t.Ascend(from, func(item T) bool {
		found, ok = item, true
		return false
	})
	return found, ok
}
