package main

import (
	"context"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"
)

// An offered operation is cancelled if it takes longer than this, including the client's retries.
const patience = 5 * time.Second

type offered struct {
	// The operations that began while the load lasted.
	Begun int64 `json:"begun"`
	// The operations that succeeded in each second of the load.
	Succeeded []int64 `json:"succeeded"`
}

// offer is an open loop: it starts operations at a fixed rate, however many are in flight. It returns
// when the last one has ended.
func offer(work operation, keys keySpace, perSecond int, seconds int) offered {
	result := offered{Succeeded: make([]int64, seconds)}
	// Each collection scans the stacks of all waiting operations.
	debug.SetGCPercent(400)
	start := time.Now()
	second := func() int { return int(time.Since(start).Seconds()) }
	var group sync.WaitGroup
	for next := 0; second() < seconds; time.Sleep(5 * time.Millisecond) {
		for due := int(time.Since(start).Seconds() * float64(perSecond)); next < due; next++ {
			key := keys.at(next % keyCount)
			group.Go(func() {
				if second() >= seconds {
					return
				}
				atomic.AddInt64(&result.Begun, 1)
				ctx, cancel := context.WithCancel(context.Background())
				defer time.AfterFunc(patience, cancel).Stop()
				err := work(ctx, key)
				if at := second(); err == nil && at < seconds {
					atomic.AddInt64(&result.Succeeded[at], 1)
				}
			})
		}
	}
	group.Wait()
	return result
}
