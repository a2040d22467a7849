package guard

import "golang.org/x/sys/unix"

// statusZombie is SZOMB of <sys/proc.h>.
const statusZombie = 5

func readProcessTable() ([]process, error) {
	rows, err := unix.SysctlKinfoProcSlice("kern.proc.all")
	if err != nil {
		return nil, err
	}
	table := make([]process, len(rows))
	for i := range rows {
		row := &rows[i]
		table[i] = process{
			processID: processID{pid: int(row.Proc.P_pid), start: row.Proc.P_starttime.Nano()},
			parent:    int(row.Eproc.Ppid), group: int(row.Eproc.Pgid), zombie: row.Proc.P_stat == statusZombie,
		}
	}
	return table, nil
}
