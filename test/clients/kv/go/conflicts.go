package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/txnkv/transaction"
	"golang.org/x/sync/errgroup"
)

func conflict(ctx context.Context, client *txnkv.Client) error {
	first, err := client.Begin()
	if err != nil {
		return err
	}
	second, err := client.Begin()
	if err != nil {
		return err
	}
	for _, txn := range []*transaction.KVTxn{first, second} {
		if err := txn.Set([]byte("contested"), []byte("mine")); err != nil {
			return err
		}
	}
	if err := first.Commit(ctx); err != nil {
		return err
	}
	if err := second.Commit(ctx); !tikverr.IsErrWriteConflict(err) {
		return fmt.Errorf("the second commit met no conflict: %v", err)
	}
	return nil
}

const (
	counters   = 8
	countsEach = 25
)

func countOptimistic(ctx context.Context, client *txnkv.Client) error {
	key := []byte("optimistic-count")
	return count(ctx, client, key, func(*transaction.KVTxn) error { return nil })
}

func countPessimistic(ctx context.Context, client *txnkv.Client) error {
	key := []byte("pessimistic-count")
	return count(ctx, client, key, func(txn *transaction.KVTxn) error {
		return lock(ctx, client, txn, kv.LockAlwaysWait, key)
	})
}

// count lets several clients increment one number, retrying on conflicts.
func count(
	ctx context.Context, client *txnkv.Client, key []byte, begin func(*transaction.KVTxn) error,
) error {
	if err := put(ctx, client, key, []byte("0")); err != nil {
		return err
	}
	var group errgroup.Group
	for range counters {
		group.Go(func() error {
			for done := 0; done < countsEach; {
				err := addOne(ctx, client, key, begin)
				if err == nil {
					done++
				} else if !isAborted(err) {
					return err
				}
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	reader, err := client.Begin()
	if err != nil {
		return err
	}
	return expectValue(ctx, reader, key, []byte(strconv.Itoa(counters*countsEach)))
}

// isAborted returns true if the transaction did not commit and can be retried: it had a conflict, it
// was so slow that its lock expired and another client rolled it back, or a killed store lost its lock.
func isAborted(err error) bool {
	var retryable *tikverr.ErrRetryable
	return tikverr.IsErrWriteConflict(err) || errors.As(err, &retryable) || isLost(err)
}

func isLost(err error) bool {
	return err != nil && areStoresKilled() && strings.Contains(err.Error(), "PessimisticLockNotFound")
}

func addOne(
	ctx context.Context, client *txnkv.Client, key []byte, begin func(*transaction.KVTxn) error,
) error {
	txn, err := client.Begin()
	if err != nil {
		return err
	}
	if err := begin(txn); err != nil {
		return errors.Join(err, txn.Rollback())
	}
	// A pessimistic transaction reads at its lock's timestamp, which is later than its start.
	txn.GetSnapshot().SetSnapshotTS(max(txn.StartTS(), forUpdateTS(txn)))
	got, err := txn.Get(ctx, key)
	if err != nil {
		return err
	}
	number, err := strconv.Atoi(string(got.Value))
	if err != nil {
		return err
	}
	if err := txn.Set(key, []byte(strconv.Itoa(number+1))); err != nil {
		return err
	}
	return txn.Commit(ctx)
}

func forUpdateTS(txn *transaction.KVTxn) uint64 {
	if !txn.IsPessimistic() {
		return 0
	}
	return transaction.TxnProbe{KVTxn: txn}.GetCommitter().GetForUpdateTS()
}

// lock waits for the given milliseconds. After a write conflict it retries with a new timestamp.
func lock(
	ctx context.Context, client *txnkv.Client, txn *transaction.KVTxn, wait int64, key []byte,
) error {
	txn.SetPessimistic(true)
	for {
		now, err := client.GetTimestamp(ctx)
		if err != nil {
			return err
		}
		err = txn.LockKeys(ctx, kv.NewLockCtx(now, wait, time.Now()), key)
		if !tikverr.IsErrWriteConflict(err) {
			return err
		}
	}
}

var errNotHeld = errors.New("another transaction took a key that was locked")

// againIfLost repeats a check twice at most if a killed store may have lost a lock with its memory.
func againIfLost(
	run func(context.Context, *txnkv.Client) error,
) func(context.Context, *txnkv.Client) error {
	return func(ctx context.Context, client *txnkv.Client) error {
		for tries := 1; ; tries++ {
			err := run(ctx, client)
			if tries == 3 || !(isLost(err) || areStoresKilled() && errors.Is(err, errNotHeld)) {
				return err
			}
		}
	}
}

func lockFirst(ctx context.Context, client *txnkv.Client) error {
	key := []byte("locked")
	txn, err := client.Begin()
	if err != nil {
		return err
	}
	if err := lock(ctx, client, txn, kv.LockAlwaysWait, key); err != nil {
		return err
	}
	other, err := client.Begin()
	if err != nil {
		return err
	}
	err = lock(ctx, client, other, kv.LockNoWait, key)
	if err == nil {
		return errors.Join(errNotHeld, other.Rollback(), txn.Rollback())
	}
	if !errors.Is(err, tikverr.ErrLockAcquireFailAndNoWaitSet) {
		return fmt.Errorf("the second lock was not refused: %v", err)
	}
	if err := other.Rollback(); err != nil {
		return err
	}
	if err := txn.Set(key, []byte("value")); err != nil {
		return err
	}
	return txn.Commit(ctx)
}

// Each transaction locks one key and requests the other's. One must fail at once, and the other
// succeed.
func deadlock(ctx context.Context, client *txnkv.Client) error {
	keys := [][]byte{[]byte("dead-a"), []byte("dead-b")}
	var txns []*transaction.KVTxn
	for _, key := range keys {
		txn, err := client.Begin()
		if err != nil {
			return err
		}
		if err := lock(ctx, client, txn, kv.LockAlwaysWait, key); err != nil {
			return err
		}
		txns = append(txns, txn)
	}
	outcomes := make(chan error, len(txns))
	for index, txn := range txns {
		go func() {
			err := lock(ctx, client, txn, kv.LockAlwaysWait, keys[1-index])
			outcomes <- errors.Join(err, txn.Rollback())
		}()
	}
	first, second := <-outcomes, <-outcomes
	if first == nil && second == nil {
		return errNotHeld
	}
	var told *tikverr.ErrDeadlock
	if !errors.As(first, &told) || second != nil {
		return fmt.Errorf("one was to be told of the deadlock, not %v and %v", first, second)
	}
	return nil
}
