package limits

import "raftkv/kv"

// SmallWrite is the growth in bytes that is admitted whenever memory is not full, as in Redis. More must fit.
const SmallWrite = 1 << 20

// ErrNoRoom refuses a write that is larger than the free memory.
const ErrNoRoom kv.ReplyError = "OOM the write is larger than the memory that is left (flag --max-memory); nothing was done"
