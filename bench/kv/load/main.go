// A load generator for Sampan (through client-go) and etcd (through clientv3). It is one program, so
// that both are measured with the same clock and the same loop.
package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/pingcap/log"
	"go.uber.org/zap"
)

const (
	keyCount   = 100_000
	valueBytes = 256
	scanRows   = 100
	// A client's first requests look up regions and open connections. They are not counted, because each
	// caller's first request would otherwise determine the p99.
	settling = 500 * time.Millisecond
)

// An operation is one request or transaction for a random key.
type operation func(ctx context.Context, key []byte) error

// A store's operations by name. Each caller has its own connections.
type works map[string]operation

var stores = map[string]func(address string, inFlight int) (works, error){
	"raw":           openRaw,
	"transactional": openTransactional,
	"etcd":          openEtcd,
}

var value = make([]byte, valueBytes)

// incremented is the change that a read-modify-write makes: it adds one to the value's first eight bytes.
func incremented(old []byte) []byte {
	changed := slices.Clone(old)
	binary.BigEndian.PutUint64(changed, binary.BigEndian.Uint64(old)+1)
	return changed
}

type result struct {
	Count   int     `json:"count"`
	Seconds float64 `json:"seconds"`
	P50Ms   float64 `json:"p50Ms"`
	P99Ms   float64 `json:"p99Ms"`
	// All operations, including the warm-up. Use this for CPU time per operation.
	Total int `json:"total"`
	// The CPU time of this program, which shares the machine with the store.
	CPUSeconds float64 `json:"cpuSeconds"`
}

func main() {
	// Silence the library's verbose log. Errors are also returned.
	log.SetLevel(zap.ErrorLevel)
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(words []string) error {
	if len(words) != 5 {
		return fmt.Errorf("usage: kv-load STORE ADDRESS WORK IN-FLIGHT|RATE/s SECONDS")
	}
	open := stores[words[0]]
	amount, isRate := strings.CutSuffix(words[3], "/s")
	inFlight, _ := strconv.Atoi(amount)
	seconds, _ := strconv.ParseFloat(words[4], 64)
	if open == nil || inFlight < 1 || seconds <= 0 {
		return fmt.Errorf("there is no such load: %v", words)
	}
	works, err := open(words[1], inFlight)
	if err != nil {
		return err
	}
	if words[2] == "fill" {
		return fill(works["put"], inFlight)
	}
	work := works[words[2]]
	if work == nil {
		return fmt.Errorf("%s has no work %s", words[0], words[2])
	}
	if isRate {
		// The library logs each operation that times out.
		log.SetLevel(zap.FatalLevel)
		return json.NewEncoder(os.Stdout).Encode(offer(work, inFlight, int(seconds)))
	}
	measured, err := measure(work, inFlight, time.Duration(seconds*float64(time.Second)))
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(measured)
}

// fill writes every key once.
func fill(put operation, inFlight int) error {
	return each(inFlight, func(caller int) error {
		for index := caller; index < keyCount; index += inFlight {
			if err := put(context.Background(), keyAt(index)); err != nil {
				return err
			}
		}
		return nil
	})
}

func measure(work operation, inFlight int, duration time.Duration) (result, error) {
	times := make([][]time.Duration, inFlight)
	var early atomic.Int64
	start := time.Now().Add(settling)
	err := each(inFlight, func(caller int) error {
		for {
			before := time.Now()
			// Each caller completes at least one counted operation, however slow the store is.
			if before.Sub(start) >= duration && len(times[caller]) > 0 {
				return nil
			}
			// Each caller has its own keys, because transactions that write the same key conflict.
			index := rand.IntN(keyCount/inFlight)*inFlight + caller
			if err := work(context.Background(), keyAt(index)); err != nil {
				return err
			}
			if before.After(start) {
				times[caller] = append(times[caller], time.Since(before))
			} else {
				early.Add(1)
			}
		}
	})
	seconds := time.Since(start).Seconds()
	if err != nil {
		return result{}, err
	}
	all := slices.Concat(times...)
	slices.Sort(all)
	at := func(percent int) float64 { return all[len(all)*percent/100].Seconds() * 1000 }
	return result{len(all), seconds, at(50), at(99), len(all) + int(early.Load()), cpuSeconds()}, nil
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		return 0
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

// each runs the callers concurrently and returns the first error.
func each(count int, caller func(index int) error) error {
	errors := make(chan error, count)
	var group sync.WaitGroup
	for index := range count {
		group.Go(func() {
			if err := caller(index); err != nil {
				errors <- err
			}
		})
	}
	group.Wait()
	close(errors)
	return <-errors
}

func keyAt(index int) []byte {
	return fmt.Appendf(nil, "key-%012d", index)
}
