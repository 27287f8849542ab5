package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/txnkv/transaction"
)

var transactionChecks = []check{
	{"commits in two phases", withTransactions(commitInTwoPhases)},
	{"commits in one phase", withTransactions(commitInOnePhase)},
	{"commits asynchronously", withTransactions(commitAsynchronously)},
	{"reads what was when a transaction began", withTransactions(readSnapshot)},
	{"reads from followers what was just committed", withTransactions(readFromFollowers)},
	{"reads stale data from any replica", withTransactions(readStale)},
	{"goes on when regions are split under it", splitUnder},
	{"scans several regions in reverse, or fails if it cannot", withTransactions(scanInReverse)},
	{"sees a conflict of two transactions", withTransactions(conflict)},
	{"counts right with optimistic transactions that conflict", withTransactions(countOptimistic)},
	{"counts right with pessimistic transactions that wait", withTransactions(countPessimistic)},
	{"locks a key before it writes", withTransactions(againIfLost(lockFirst))},
	{"is told of a deadlock", withTransactions(againIfLost(deadlock))},
	{"undoes what a client left that died before its commit", undoneAfter("before-commit")},
	{"completes what a client left that died in its commit", completedAfter("in-commit")},
	{
		"completes what a client left that died in an asynchronous commit",
		completedAfter("in-asynchronous-commit"),
	},
	{"takes the lock of a client that died", undoneAfter("with-lock")},
}

// The rows span several regions, because the suite sets low split limits.
const rowCount = 300

func row(index int) []byte {
	return fmt.Appendf(nil, "row-%03d", index)
}

func commitInTwoPhases(ctx context.Context, client *txnkv.Client) error {
	_, err := commitRows(ctx, client, rowCount, func(*transaction.KVTxn) {})
	return err
}

// A transaction within one region can use one-phase commit.
func commitInOnePhase(ctx context.Context, client *txnkv.Client) error {
	txn, err := commitRows(ctx, client, 1, func(txn *transaction.KVTxn) { txn.SetEnable1PC(true) })
	if err != nil {
		return err
	}
	if probe := (transaction.TxnProbe{KVTxn: txn}); probe.GetCommitter().GetOnePCCommitTS() == 0 {
		return errors.New("the store did not commit in one phase")
	}
	return nil
}

func commitAsynchronously(ctx context.Context, client *txnkv.Client) error {
	mode := func(txn *transaction.KVTxn) { txn.SetEnableAsyncCommit(true) }
	txn, err := commitRows(ctx, client, 200, mode)
	if err != nil {
		return err
	}
	if !(transaction.TxnProbe{KVTxn: txn}).IsAsyncCommit() {
		return errors.New("the store did not commit asynchronously")
	}
	return nil
}

// commitRows writes rows, and reads them one by one and in a scan.
func commitRows(
	ctx context.Context, client *txnkv.Client, count int, mode func(*transaction.KVTxn),
) (*transaction.KVTxn, error) {
	writer, err := client.Begin()
	if err != nil {
		return nil, err
	}
	mode(writer)
	value := fmt.Appendf(nil, "of %d", writer.StartTS())
	for index := range count {
		if err := writer.Set(row(index), value); err != nil {
			return nil, err
		}
	}
	if err := writer.Commit(ctx); err != nil {
		return nil, err
	}
	return writer, expectRows(ctx, client, count, value)
}

func expectRows(ctx context.Context, client *txnkv.Client, count int, value []byte) error {
	reader, err := client.Begin()
	if err != nil {
		return err
	}
	if err := expectValue(ctx, reader, row(0), value); err != nil {
		return err
	}
	rows, err := reader.Iter(row(0), row(count))
	if err != nil {
		return err
	}
	defer rows.Close()
	scanned := 0
	for ; rows.Valid(); scanned++ {
		if !bytes.Equal(rows.Key(), row(scanned)) || !bytes.Equal(rows.Value(), value) {
			return fmt.Errorf("row %d is %q: %q, not %q", scanned, rows.Key(), rows.Value(), value)
		}
		if err := rows.Next(); err != nil {
			return err
		}
	}
	if scanned != count {
		return fmt.Errorf("scanned %d rows, not %d", scanned, count)
	}
	return reader.Rollback()
}

// expectValue takes nil for a missing key.
func expectValue(ctx context.Context, txn *transaction.KVTxn, key, value []byte) error {
	got, err := txn.Get(ctx, key)
	if err != nil && !tikverr.IsErrNotFound(err) {
		return err
	}
	if tikverr.IsErrNotFound(err) != (value == nil) || !bytes.Equal(got.Value, value) {
		return fmt.Errorf("%q is %q, not %q", key, got.Value, value)
	}
	return nil
}

func put(ctx context.Context, client *txnkv.Client, key, value []byte) error {
	txn, err := client.Begin()
	if err != nil {
		return err
	}
	if err := txn.Set(key, value); err != nil {
		return err
	}
	return txn.Commit(ctx)
}

func readSnapshot(ctx context.Context, client *txnkv.Client) error {
	key := []byte("versions")
	if err := put(ctx, client, key, []byte("old")); err != nil {
		return err
	}
	reader, err := client.Begin()
	if err != nil {
		return err
	}
	if err := put(ctx, client, key, []byte("new")); err != nil {
		return err
	}
	if err := expectValue(ctx, reader, key, []byte("old")); err != nil {
		return err
	}
	later, err := client.Begin()
	if err != nil {
		return err
	}
	return expectValue(ctx, later, key, []byte("new"))
}

// splitUnder splits regions, which makes a client's region cache stale.
func splitUnder(ctx context.Context, store cluster) error {
	client, err := store.transactionClient()
	if err != nil {
		return err
	}
	defer client.Close()
	if err := commitInTwoPhases(ctx, client); err != nil {
		return err
	}
	other, err := store.transactionClient()
	if err != nil {
		return err
	}
	defer other.Close()
	// Split between two rows, where the store never splits by itself.
	keys := [][]byte{append(row(50), '+'), append(row(150), '+')}
	regions, err := other.SplitRegions(ctx, keys, false, nil)
	if err != nil {
		return err
	}
	if len(regions) != 2 {
		return fmt.Errorf("the split made %d regions, not 2", len(regions))
	}
	return commitInTwoPhases(ctx, client)
}
