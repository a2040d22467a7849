// Command program uses the ways in which Go leaves and re-enters a function.
package main

import (
	"fmt"
	"runtime"
)

type node struct{ left, right *node }

func grow(depth int) *node { // the stack grows, and the collector runs
	if depth == 0 {
		return nil
	}
	return &node{grow(depth - 1), grow(min(depth-1, 1))}
}

func count(n *node) (total int) {
	defer func() {
		if recover() != nil {
			total = 0
		}
	}()
	return 1 + count(n.left) + count(n.right)
}

func main() {
	numbers := make(chan int)
	go func() {
		defer close(numbers)
	outer:
		for i := 2; i < 200; i++ {
			for j := 2; j*j <= i; j++ {
				if runtime.Gosched(); i%j == 0 {
					continue outer
				}
			}
			numbers <- i
		}
	}()
	sum := 0
	for prime := range numbers {
		sum += prime
	}
	tree := grow(2000)
	runtime.GC()
	fmt.Println(sum, count(tree))
}
