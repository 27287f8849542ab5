package main

import (
	"context"
	"fmt"
	"math"
	"strings"

	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/pd/client/opt"
)

// These checks need API V2, and run once on a new store.
var protocolChecks = []check{
	{"scans with the largest limit", withTransactions(scanAll)},
	{"finds no microservices in the meta storage", withTransactions(findNoServices)},
	{"is told at once that a feature is unsupported", withTransactions(unsupported)},
	{"is told that its flushes lack the keyspace", flushWithoutKeyspace},
	{"has separate keys in each keyspace", separateKeyspaces},
}

func scanAll(ctx context.Context, client *txnkv.Client) error {
	if err := commitInTwoPhases(ctx, client); err != nil {
		return err
	}
	now, err := client.GetTimestamp(ctx)
	if err != nil {
		return err
	}
	snapshot := client.GetSnapshot(now)
	snapshot.SetScanBatchSize(math.MaxUint32)
	rows, err := snapshot.Iter(row(0), row(rowCount))
	if err != nil {
		return err
	}
	defer rows.Close()
	scanned := 0
	for ; rows.Valid(); scanned++ {
		if err := rows.Next(); err != nil {
			return err
		}
	}
	if scanned != rowCount {
		return fmt.Errorf("scanned %d rows, not %d", scanned, rowCount)
	}
	return nil
}

// Newer PD clients read this prefix when they connect, and retry for seconds if that fails.
func findNoServices(ctx context.Context, client *txnkv.Client) error {
	prefix := fmt.Appendf(nil, "/ms/%d/router/registry/", client.GetClusterID())
	found, err := client.GetPDClient().Get(ctx, prefix, opt.WithPrefix())
	if err != nil {
		return err
	}
	if len(found.Kvs) != 0 || found.Header.GetClusterId() != client.GetClusterID() {
		return fmt.Errorf("the meta storage returned %v", found)
	}
	return nil
}

// The library does not add the keyspace to the keys of a flush.
func flushWithoutKeyspace(ctx context.Context, store cluster) error {
	// The client is not closed, because that waits five seconds after any pipelined transaction.
	client, err := store.transactionClient()
	if err != nil {
		return err
	}
	key := []byte("pipelined")
	pipelined, err := client.Begin(tikv.WithPipelinedMemDB())
	if err != nil {
		return err
	}
	if err := pipelined.Set(key, key); err != nil {
		return err
	}
	return expectText(pipelined.Commit(ctx), "keyspace prefix")
}

// A request that the library retries ends with a timeout, which does not name the feature.
func unsupported(ctx context.Context, client *txnkv.Client) error {
	key := []byte("unsupported")
	shared, err := client.Begin()
	if err != nil {
		return err
	}
	// The library allows a shared lock only after an exclusive one.
	if err := lock(ctx, client, shared, kv.LockNoWait, []byte("unsupported-primary")); err != nil {
		return err
	}
	sharing := &kv.LockCtx{ForUpdateTS: forUpdateTS(shared), InShareMode: true}
	if err := expectText(shared.LockKeys(ctx, sharing, key), "is not supported"); err != nil {
		return err
	}
	return shared.Rollback()
}

func expectText(got any, text string) error {
	if !strings.Contains(fmt.Sprint(got), text) {
		return fmt.Errorf("got %v, not %q", got, text)
	}
	return nil
}
