package limits

import "raftkv/kv/replication/group"

// SmallWrite is the growth in bytes that is admitted whenever memory is not full, as in Redis. More must fit.
const SmallWrite = group.SmallWrite

// WorkerReserve is the memory beyond the limit that only workers may use.
const WorkerReserve = group.WorkerReserve

// ErrNoRoom refuses a write that is larger than the free memory.
const ErrNoRoom = group.ErrNoRoom
