package guard

import (
	"slices"
	"syscall"
)

// process is a row of the system's process table.
type process struct {
	processID
	parent, group int
	zombie        bool
}

// processID stays unique when a pid is used again.
type processID struct {
	pid   int
	start int64 // in a unit of the system
}

// tree finds and signals the processes of a command, its members. A process is a member if:
//   - its parent is the guard or a member;
//   - it was a member at the last scan;
//   - a member has created its process group;
//   - or, where orphans are not adopted, it is younger than the guard and first appears as an orphan in the shared group.
type tree struct {
	guard, command int
	adopts         bool // the guard becomes the parent of orphans
	sharedGroup    int  // the group that the command shares with other processes; 0: it has its own

	seen       map[processID]bool // all processes of the last scan; true for members
	groups     map[int]bool       // the groups that members have created, and that had a process at the last scan
	terminated map[processID]bool // members that were sent SIGTERM

	allTerminated bool // terminateAll has run
}

func newTree(guard, command int, r request, adopts bool) *tree {
	t := &tree{guard: guard, command: command, adopts: adopts, terminated: make(map[processID]bool)}
	if r.AtTerminal {
		t.sharedGroup = r.SharedGroup
	} else {
		t.groups = map[int]bool{command: true}
	}
	return t
}

// scan returns the members. They include zombies, because the other threads of such a process may still run.
func (t *tree) scan() []process {
	table, err := readProcessTable()
	if err != nil {
		return t.withoutTable()
	}
	return t.update(table)
}

// withoutTable returns the command's own group as one member, with the negative pid that kill takes, or else only the command.
func (t *tree) withoutTable() []process {
	pid := -t.command
	if t.sharedGroup != 0 {
		pid = t.command
	}
	if syscall.Kill(pid, 0) != nil {
		return nil
	}
	return []process{{processID: processID{pid: pid}}}
}

func (t *tree) update(table []process) (members []process) {
	var guard process
	if i := slices.IndexFunc(table, func(p process) bool { return p.pid == t.guard }); i >= 0 {
		guard = table[i]
	}
	parents, groups := map[int]bool{t.guard: true}, make(map[int]bool)
	for grown := true; grown; { // a child may precede its parent in the table
		grown = false
		for _, p := range table {
			related := parents[p.parent] || t.seen[p.processID] || t.groups[p.group] || groups[p.group] || t.isNewOrphan(p, guard)
			if parents[p.pid] || !related {
				continue
			}
			members, parents[p.pid], grown = append(members, p), true, true
			if p.group == p.pid || t.groups[p.group] {
				groups[p.group] = true
			}
		}
	}
	t.seen, t.groups = make(map[processID]bool, len(table)), groups
	for _, p := range table {
		t.seen[p.processID] = parents[p.pid] && p.pid != t.guard
	}
	return members
}

func (t *tree) isNewOrphan(p, guard process) bool {
	_, seen := t.seen[p.processID]
	return !t.adopts && !seen && p.parent == 1 && t.sharedGroup != 0 && p.group == t.sharedGroup && guard.pid != 0 && p.start >= guard.start
}

// terminateAll sends SIGTERM to all members, once. Processes that begin later are cleaning up for their parents, or were forked
// during this call, and are left to terminateOrphans.
func (t *tree) terminateAll() {
	if t.allTerminated {
		return
	}
	t.allTerminated = true
	for _, p := range t.scan() {
		t.terminate(p)
	}
}

// terminateOrphans sends SIGTERM to the members whose parent is no running member, such as the command, and returns the members that
// still run.
func (t *tree) terminateOrphans() (running []int) {
	members := t.scan()
	for _, p := range members {
		if !p.zombie {
			running = append(running, p.pid)
		}
	}
	for _, p := range members {
		if !slices.Contains(running, p.parent) {
			t.terminate(p)
		}
	}
	return running
}

// terminate signals a process only once, because many programs skip their cleanup at a second signal.
func (t *tree) terminate(p process) {
	if t.terminated[p.processID] {
		return
	}
	t.terminated[p.processID] = true
	_ = syscall.Kill(p.pid, syscall.SIGTERM)
	_ = syscall.Kill(p.pid, syscall.SIGCONT) // a suspended process handles no signal
}

func (t *tree) resume() {
	for _, p := range t.scan() {
		_ = syscall.Kill(p.pid, syscall.SIGCONT)
	}
}

// kill sends SIGKILL to all members, also to those that are forked meanwhile, and reports whether some still run.
func (t *tree) kill() (running bool) {
	killed := make(map[processID]bool)
	for again := true; again; {
		again, running = false, false
		for _, p := range t.scan() {
			running = running || !p.zombie
			if !killed[p.processID] {
				killed[p.processID], again = true, true
				_ = syscall.Kill(p.pid, syscall.SIGKILL)
			}
		}
	}
	return running
}
