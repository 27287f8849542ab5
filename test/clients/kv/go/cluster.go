package main

import (
	"context"
	"os"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/client-go/v2/txnkv"
)

// cluster is the store under test.
type cluster struct {
	pd string
	v2 bool
	// Only API V2 has keyspaces.
	keyspace string
}

// KV_PD is the PD address and KV_API is v1 or v2. KV_BREAKS is set if stores are killed during the
// checks, which may then take longer.
func clusterOfEnvironment() cluster {
	return cluster{pd: os.Getenv("KV_PD"), v2: os.Getenv("KV_API") == "v2", keyspace: "DEFAULT"}
}

func (c cluster) rawClient(ctx context.Context) (*rawkv.Client, error) {
	if !c.v2 {
		return rawkv.NewClientWithOpts(ctx, []string{c.pd})
	}
	version := rawkv.WithAPIVersion(kvrpcpb.APIVersion_V2)
	return rawkv.NewClientWithOpts(ctx, []string{c.pd}, version, rawkv.WithKeyspace(c.keyspace))
}

func (c cluster) transactionClient() (*txnkv.Client, error) {
	if !c.v2 {
		return txnkv.NewClient([]string{c.pd})
	}
	version := txnkv.WithAPIVersion(kvrpcpb.APIVersion_V2)
	return txnkv.NewClient([]string{c.pd}, version, txnkv.WithKeyspace(c.keyspace))
}

func withRaw(body func(context.Context, *rawkv.Client) error) func(context.Context, cluster) error {
	return func(ctx context.Context, store cluster) error {
		client, err := store.rawClient(ctx)
		if err != nil {
			return err
		}
		defer client.Close()
		return body(ctx, client)
	}
}

func withTransactions(
	body func(context.Context, *txnkv.Client) error,
) func(context.Context, cluster) error {
	return func(ctx context.Context, store cluster) error {
		client, err := store.transactionClient()
		if err != nil {
			return err
		}
		defer client.Close()
		return body(ctx, client)
	}
}
