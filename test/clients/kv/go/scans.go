package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/txnkv"
	pd "github.com/tikv/pd/client"
	"github.com/tikv/pd/client/clients/router"
	"github.com/tikv/pd/client/opt"
	"golang.org/x/sync/errgroup"
)

const (
	scannersPerMode = 4
	lookupDelay     = 500 * time.Millisecond
	scanPause       = 200 * time.Millisecond
)

// slowPD delays the second of the two calls with which the client finds the region below a boundary,
// and counts how often the boundary was merged away in that time.
type slowPD struct {
	pd.Client
	merges *atomic.Int64
}

func (p slowPD) GetPrevRegion(
	ctx context.Context, key []byte, options ...opt.GetRegionOption,
) (*router.Region, error) {
	time.Sleep(lookupDelay)
	region, err := p.Client.GetPrevRegion(ctx, key, options...)
	if err == nil && (region == nil || !slices.Equal(region.Meta.GetEndKey(), key)) {
		p.merges.Add(1)
	}
	return region, err
}

// scanUnderMerges scans in reverse until standard input ends. The names are in ascending order, and
// exist as raw and as transactional keys. Each scan has a new client, whose region cache is empty.
func scanUnderMerges(store cluster, names []string) error {
	var keys [][]byte
	for _, name := range slices.Backward(names) {
		keys = append(keys, []byte(name))
	}
	var isStopping atomic.Bool
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		isStopping.Store(true)
	}()
	var scans, merges atomic.Int64
	slowDown := func(cache *tikv.RegionCache) { cache.SetPDClient(slowPD{cache.PDClient(), &merges}) }
	group, ctx := errgroup.WithContext(context.Background())
	for part := range slices.Chunk(keys, max(1, len(keys)/scannersPerMode)) {
		upper, lower := append(slices.Clone(part[0]), 0), part[len(part)-1]
		raw := withRaw(func(ctx context.Context, client *rawkv.Client) error {
			slowDown(rawkv.ClientProbe{Client: client}.GetRegionCache())
			found, _, err := client.ReverseScan(ctx, upper, lower, len(part)+1)
			if err != nil {
				return err
			}
			return sameLists("raw keys in reverse", found, part)
		})
		transactional := withTransactions(func(_ context.Context, client *txnkv.Client) error {
			slowDown(client.GetRegionCache())
			found, err := keysInReverse(client, upper, lower)
			if err != nil {
				return err
			}
			return sameLists("transactional keys in reverse", found, part)
		})
		for _, scan := range []func(context.Context, cluster) error{raw, transactional} {
			group.Go(func() error {
				for !isStopping.Load() && ctx.Err() == nil {
					if err := scan(ctx, store); err != nil {
						return err
					}
					scans.Add(1)
					time.Sleep(scanPause)
				}
				return nil
			})
		}
	}
	if err := group.Wait(); err != nil {
		return err
	}
	fmt.Printf("%d reverse scans of client-go were complete, and %d of their lookups met a merge\n",
		scans.Load(), merges.Load())
	return nil
}

func keysInReverse(client *txnkv.Client, upper, lower []byte) ([][]byte, error) {
	reader, err := client.Begin()
	if err != nil {
		return nil, err
	}
	rows, err := reader.IterReverse(upper, lower)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var keys [][]byte
	for ; err == nil && rows.Valid(); err = rows.Next() {
		keys = append(keys, rows.Key())
	}
	return keys, err
}

// scanInReverse also scans without an upper bound, for which the client asks the first region.
func scanInReverse(ctx context.Context, client *txnkv.Client) error {
	keys := [][]byte{[]byte("reverse-c"), []byte("reverse-b"), []byte("reverse-a")}
	for _, key := range keys {
		if err := put(ctx, client, key, key); err != nil {
			return err
		}
	}
	if _, err := client.SplitRegions(ctx, keys[1:2], false, nil); err != nil {
		return err
	}
	found, err := keysInReverse(client, []byte("reverse."), keys[2])
	if err != nil {
		return err
	}
	if err := sameLists("keys in reverse", found, keys); err != nil {
		return err
	}
	found, err = keysInReverse(client, nil, keys[2])
	if err == nil || !strings.Contains(err.Error(), "give the scan an upper bound") {
		return fmt.Errorf("a scan without an upper bound gave %d keys and the error %v", len(found), err)
	}
	return nil
}
