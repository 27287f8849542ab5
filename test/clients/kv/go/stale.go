package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/tikv/client-go/v2/oracle"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
	"github.com/tikv/client-go/v2/txnkv"
)

// staleCounter records which stores served stale reads, because the library silently falls back to
// other kinds of read.
type staleCounter struct {
	tikv.Client
	firstStore    atomic.Uint64
	severalStores atomic.Bool
}

func (c *staleCounter) SendRequest(
	ctx context.Context, address string, request *tikvrpc.Request, timeout time.Duration,
) (*tikvrpc.Response, error) {
	response, err := c.Client.SendRequest(ctx, address, request, timeout)
	if err == nil && request.StaleRead && request.Type == tikvrpc.CmdGet {
		if refusal, _ := response.GetRegionError(); refusal == nil {
			store := request.Peer.GetStoreId()
			if !c.firstStore.CompareAndSwap(0, store) && c.firstStore.Load() != store {
				c.severalStores.Store(true)
			}
		}
	}
	return response, err
}

func readStale(ctx context.Context, client *txnkv.Client) error {
	counter := &staleCounter{Client: client.GetTiKVClient()}
	client.SetTiKVClient(counter)
	key := []byte("stale")
	if err := put(ctx, client, key, []byte("old")); err != nil {
		return err
	}
	readTS, err := client.GetTimestamp(ctx)
	if err != nil {
		return err
	}
	if err := put(ctx, client, key, []byte("new")); err != nil {
		return err
	}
	// The library polls every store for its safe timestamp.
	for client.GetMinSafeTS(oracle.GlobalTxnScope) < readTS {
		select {
		case <-ctx.Done():
			return fmt.Errorf("the safe timestamp did not reach %d: %w", readTS, ctx.Err())
		case <-time.After(100 * time.Millisecond):
		}
	}
	for range 30 {
		reader, err := client.Begin(tikv.WithStartTS(readTS))
		if err != nil {
			return err
		}
		reader.GetSnapshot().SetIsStalenessReadOnly(true)
		if err := expectValue(ctx, reader, key, []byte("old")); err != nil {
			return err
		}
	}
	if counter.firstStore.Load() == 0 {
		return errors.New("no store has served a stale read")
	}
	// A single store has no followers.
	if os.Getenv("KV_BREAKS") != "" && !counter.severalStores.Load() {
		return errors.New("only one store has served stale reads")
	}
	return nil
}
