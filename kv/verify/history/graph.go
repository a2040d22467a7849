package history

import (
	"cmp"
	"slices"
	"sort"
)

// dependency is why one transaction precedes another in every serial order. The first three are Adya's.
type dependency uint8

const (
	writeWrite dependency = iota // the second appended behind a token of the first
	writeRead                    // the second read a token of the first
	readWrite                    // the first read a list without a token of the second: an anti-dependency
	realTime                     // the first returned before the second was called
)

// edge leads to a node that must come later.
type edge struct {
	to            int
	kind          dependency
	before, after *Step // the steps of the two transactions that cause it; nil for realTime
}

// hop is an edge between two transactions.
type hop struct {
	from int
	edge
}

// graph is a dependency graph. Its first nodes are transactions. The others are junctions: a junction joins m
// transactions to n others with m+n edges instead of m*n, and a path through junctions counts as one dependency.
type graph struct {
	transactions []*Operation
	edges        [][]edge // by node. Of two edges between the same nodes, a cycle uses the first
}

func newGraph(transactions []*Operation) *graph {
	return &graph{transactions: transactions, edges: make([][]edge, len(transactions))}
}

func (g *graph) addJunction() int {
	g.edges = append(g.edges, nil)
	return len(g.edges) - 1
}

// add ignores an edge from a transaction to itself.
func (g *graph) add(from int, e edge) {
	if from != e.to {
		g.edges[from] = append(g.edges[from], e)
	}
}

// addRealTime lets each transaction precede all that were called after it returned. The returns form a chain of junctions.
func (g *graph) addRealTime() {
	var returned []int
	for i, o := range g.transactions {
		if !o.Unknown {
			returned = append(returned, i)
		}
	}
	slices.SortStableFunc(returned, func(a, b int) int { return cmp.Compare(g.transactions[a].Return, g.transactions[b].Return) })
	first := len(g.edges)
	for i, t := range returned {
		junction := g.addJunction()
		g.add(t, edge{to: junction, kind: realTime})
		if i > 0 {
			g.add(junction-1, edge{to: junction, kind: realTime})
		}
	}
	for t, o := range g.transactions {
		if n := sort.Search(len(returned), func(i int) bool { return g.transactions[returned[i]].Return >= o.Call }); n > 0 {
			g.add(first+n-1, edge{to: t, kind: realTime})
		}
	}
}

// components numbers the strongly connected components from 1 on, by Tarjan's algorithm, and returns the number of each
// node. It does not recurse, because paths are as long as the history.
func (g *graph) components() []int {
	n := len(g.edges)
	component, index, low, next := make([]int, n), make([]int, n), make([]int, n), make([]int, n)
	var path, stack []int
	visited, found := 0, 0
	visit := func(v int) {
		visited++
		index[v], low[v] = visited, visited
		path, stack = append(path, v), append(stack, v)
	}
	for root := range n {
		if index[root] == 0 {
			visit(root)
		}
		for len(path) > 0 {
			v := path[len(path)-1]
			if next[v] < len(g.edges[v]) {
				w := g.edges[v][next[v]].to
				if index[w] == 0 {
					visit(w) // the edge is examined again when w is finished
					continue
				}
				if component[w] == 0 {
					low[v] = min(low[v], low[w])
				}
				next[v]++
				continue
			}
			path = path[:len(path)-1]
			if low[v] == index[v] {
				for found++; component[v] == 0; stack = stack[:len(stack)-1] {
					component[stack[len(stack)-1]] = found
				}
			}
		}
	}
	return component
}

// cycles returns a short cycle of each strongly connected component, and at most limit.
func (g *graph) cycles(limit int) (cycles [][]hop) {
	component := g.components()
	size := make([]int, len(g.edges)+1)
	for _, c := range component {
		size[c]++
	}
	members := make(map[int][]int)
	var order []int
	for t := range g.transactions {
		if c := component[t]; size[c] > 1 {
			if members[c] == nil {
				order = append(order, c)
			}
			members[c] = append(members[c], t)
		}
	}
	for _, c := range order[:min(len(order), limit)] {
		cycles = append(cycles, g.shortestCycle(members[c], component))
	}
	return cycles
}

// cycleSearchEdges bounds the search for a shorter cycle in one component, which would otherwise take quadratic time. It
// affects only the length of the proof, never the verdict.
const cycleSearchEdges = 1 << 19

// shortestCycle searches from each transaction of a component, and first from those of the best cycle so far.
func (g *graph) shortestCycle(starts, component []int) (best []hop) {
	for work := 0; len(starts) > 0 && len(best) != 2 && work < cycleSearchEdges; {
		cycle, examined := g.cycleThrough(starts[len(starts)-1], component)
		starts, work = starts[:len(starts)-1], work+examined
		if best == nil || len(cycle) < len(best) {
			best = cycle
			for _, h := range cycle[1:] {
				starts = append(starts, h.from)
			}
		}
	}
	return best
}

// cycleThrough returns the shortest cycle through a transaction, by breadth-first search, and the number of edges examined.
func (g *graph) cycleThrough(start int, component []int) (cycle []hop, examined int) {
	reached := make(map[int]hop)
	var pending []edge
	for queue := []int{start}; len(queue) > 0; queue = queue[1:] {
		pending = append(pending[:0], g.edges[queue[0]]...)
		for i := 0; i < len(pending); i++ {
			e := pending[i]
			examined++
			if _, seen := reached[e.to]; seen || component[e.to] != component[start] {
				continue
			}
			reached[e.to] = hop{queue[0], e}
			switch {
			case e.to == start:
				for at := start; len(cycle) == 0 || at != start; at = reached[at].from {
					cycle = append(cycle, reached[at])
				}
				slices.Reverse(cycle)
				return cycle, examined
			case e.to < len(g.transactions):
				queue = append(queue, e.to)
			default:
				for _, next := range g.edges[e.to] {
					pending = append(pending, edge{to: next.to, kind: e.kind, before: e.before, after: next.after})
				}
			}
		}
	}
	panic("a strongly connected component has no cycle")
}
