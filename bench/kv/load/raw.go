package main

import (
	"context"

	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/rawkv"
)

func openRaw(address string, _ int) (*store, error) {
	security := config.DefaultConfig().Security
	client, err := rawkv.NewClient(context.Background(), []string{address}, security)
	if err != nil {
		return nil, err
	}
	writeBatch := func(ctx context.Context, keys, values [][]byte) error {
		return client.BatchPut(ctx, keys, values)
	}
	return &store{writeBatch: writeBatch, works: works{
		"put": func(ctx context.Context, key []byte) error { return client.Put(ctx, key, value) },
		"get": func(ctx context.Context, key []byte) error {
			_, err := client.Get(ctx, key)
			return err
		},
		"scan": func(ctx context.Context, key []byte) error {
			_, _, err := client.Scan(ctx, key, nil, scanRows)
			return err
		},
	}}, nil
}
