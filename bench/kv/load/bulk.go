package main

import (
	"context"
	cryptorand "crypto/rand"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"
)

const (
	// The most that one of etcd's transactions may write.
	batchRows      = 128
	bulkValueBytes = 1024
	// The values of a bulk load are parts of this many random bytes, so that they do not compress.
	bulkSourceBytes = 16 << 20
)

// A batchWriter writes several rows in one call or transaction.
type batchWriter func(ctx context.Context, keys, values [][]byte) error

// fill writes every key once.
func fill(write batchWriter, keys keySpace, inFlight int) error {
	_, err := writeRows(write, keys, keyCount, inFlight, func() []byte { return value })
	return err
}

// bulkLoad writes new rows in ascending order. The result counts rows, and its times are those of batches.
func bulkLoad(write batchWriter, rows int, inFlight int) (result, error) {
	source := make([]byte, bulkSourceBytes)
	cryptorand.Read(source)
	start := time.Now()
	keys := keySpace(fmt.Sprintf("bulk-%d", start.UnixMilli()))
	times, err := writeRows(write, keys, rows, inFlight, func() []byte {
		return source[rand.IntN(bulkSourceBytes-bulkValueBytes):][:bulkValueBytes]
	})
	if err != nil {
		return result{}, err
	}
	return resultOf(times, time.Since(start), rows, rows), nil
}

// writeRows returns the time of each batch.
func writeRows(write batchWriter, space keySpace, rows, inFlight int, nextValue func() []byte) ([]time.Duration, error) {
	times := make([][]time.Duration, inFlight)
	var taken atomic.Int64
	err := each(inFlight, func(caller int) error {
		for {
			first := int(taken.Add(batchRows)) - batchRows
			if first >= rows {
				return nil
			}
			var keys, values [][]byte
			for index := first; index < min(first+batchRows, rows); index++ {
				keys, values = append(keys, space.at(index)), append(values, nextValue())
			}
			before := time.Now()
			if err := write(context.Background(), keys, values); err != nil {
				return err
			}
			times[caller] = append(times[caller], time.Since(before))
		}
	})
	return slices.Concat(times...), err
}
