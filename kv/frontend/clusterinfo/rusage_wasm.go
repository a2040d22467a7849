package clusterinfo

// The simulator does not account for memory and processor time.

func peakMemory() int64 { return 0 }

func (s *Source) processor(func(string, any)) {}
