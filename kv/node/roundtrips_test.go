package node

import (
	"fmt"
	"testing"
	"time"

	"raftkv/shard"
)

// spreadLeaders has n1 lead group 0 and the group of the key a, n2 that of b, and n3 that of c.
func (s *sharded) spreadLeaders() {
	s.lead("n1", shard.Controller)
	for i, key := range []string{"a", "b", "c"} {
		s.lead(s.list[i].ID(), s.groupOf(key))
	}
	s.settle()
}

// In virtual time only the links take time, so a command's latency counts its round trips between nodes.
func TestRoundTrips(t *testing.T) {
	const roundTrip = 20 * time.Millisecond
	for _, copies := range []int{3, 5} {
		t.Run(fmt.Sprint(copies, " copies"), func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				s := newShardedOn(t, copies, copies)
				s.spreadLeaders()
				s.fault(fmt.Sprint("delay ", roundTrip/2))
				c := s.dial(s.list[0])
				c.want("DEL b", ":0") // opens the connection for forwarded writes
				for _, x := range []struct {
					command, reply string
					trips          map[int]int // by copies
				}{
					{"SET a 1", "+OK", map[int]int{3: 1, 5: 1}},
					{"SET b 2", "+OK", map[int]int{3: 2, 5: 2}},
					{"GET a", "$1 1", map[int]int{3: 1, 5: 1}},
					{"GET b", "$1 2", map[int]int{3: 1, 5: 2}},
					{"MGET a b c", "*3 $1 1 $1 2 $-1", map[int]int{3: 1, 5: 2}},
					{"EXISTS a b c", ":2", map[int]int{3: 1, 5: 2}},
					{"EVAL_RO|return redis.call('EXISTS', 'a', 'b')|2|a|b", ":2", map[int]int{3: 2, 5: 4}}, // it may ask for the time
					{"EVAL|return redis.call('INCR', 'b')|1|b", ":3", map[int]int{3: 3, 5: 4}},
					{"MSET a 1 b 1 c 1", "+OK", map[int]int{3: 3, 5: 3}},
				} {
					time.Sleep(10 * roundTrip)
					start := time.Now()
					c.want(x.command, x.reply)
					if got := int(time.Since(start).Round(roundTrip) / roundTrip); got != x.trips[copies] {
						t.Errorf("%s takes %d round trips, want %d", x.command, got, x.trips[copies])
					}
				}
			})
		})
	}
}

// MGET and EXISTS copy their keys from replicas that lack the last write.
func TestReadsAcrossGroupsAtALaggingNode(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.spreadLeaders()
		s.fault("delay n1 n3 30ms")
		writer, reader := s.dial(s.list[0]), s.dial(s.list[2])
		for _, x := range [][4]string{
			{"SET a 1", "+OK", "MGET a c", "*2 $1 1 $-1"},
			{"SET a 2", "+OK", "MGET a c", "*2 $1 2 $-1"},
			{"DEL a", ":1", "EXISTS a c", ":0"},
			{"HSET a f 1", ":1", "EXISTS a c", ":1"},
			{"HPEXPIRE a 500 FIELDS 1 f", "*1 :1", "EXISTS a c", ":1"},
		} {
			writer.want(x[0], x[1])
			reader.want(x[2], x[3])
		}
		for writer.do("EXISTS a") == ":1" {
			time.Sleep(time.Millisecond)
		}
		reader.want("EXISTS a c", ":0")
		testNoHalfTransactions(writer, reader)
	})
}

// The reader's node leads the group of c, and so applies each transaction there at another time than in the group of a.
func testNoHalfTransactions(writer, reader client) {
	writer.want("MSET a 0 c 0", "+OK")
	for i := 1; i <= 30; i++ {
		written := make(chan string, 1)
		go func() { written <- writer.do(fmt.Sprintf("MSET a %d c %[1]d", i%10)) }()
		time.Sleep(time.Duration(i) * 7 * time.Millisecond)
		values, reply := words(reader.do("MGET a c")), <-written
		if reply != "+OK" || len(values) != 5 || values[2] != values[4] {
			reader.t.Fatalf("MGET returns %v during an MSET that returns %s", values, reply)
		}
	}
}
