package main

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/client-go/v2/txnkv"
)

// separateKeyspaces uses the same key in neighbouring keyspaces, which share a region.
func separateKeyspaces(ctx context.Context, store cluster) error {
	names := []string{"first", "second", "third"}
	key := []byte("same")
	var raws []*rawkv.Client
	var transactional []*txnkv.Client
	for _, name := range names {
		if err := createKeyspace(store, name); err != nil {
			return err
		}
		store.keyspace = name
		raw, err := store.rawClient(ctx)
		if err != nil {
			return err
		}
		defer raw.Close()
		client, err := store.transactionClient()
		if err != nil {
			return err
		}
		defer client.Close()
		if err := raw.Put(ctx, key, []byte(name)); err != nil {
			return err
		}
		if err := put(ctx, client, key, []byte(name)); err != nil {
			return err
		}
		raws, transactional = append(raws, raw), append(transactional, client)
	}

	// Deleting everything in the second keyspace must spare both neighbours.
	if err := raws[1].DeleteRange(ctx, nil, []byte{0xff}); err != nil {
		return err
	}
	if _, err := transactional[1].DeleteRange(ctx, nil, nil, 1); err != nil {
		return err
	}
	for index, wanted := range [][][]byte{{[]byte("first")}, nil, {[]byte("third")}} {
		if err := expectOnly(ctx, raws[index], transactional[index], wanted); err != nil {
			return fmt.Errorf("keyspace %s: %w", names[index], err)
		}
	}

	listed, err := raws[0].GetPDClient().GetAllKeyspaces(ctx, 2, 1)
	if err != nil {
		return err
	}
	if len(listed) != 1 || listed[0].Name != "second" {
		return fmt.Errorf("PD listed %v", listed)
	}
	return nil
}

func createKeyspace(store cluster, name string) error {
	body := strings.NewReader(fmt.Sprintf(`{"name":%q}`, name))
	response, err := http.Post("http://"+store.pd+"/pd/api/v2/keyspaces", "application/json", body)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("creating keyspace %s: %s", name, response.Status)
	}
	return nil
}

// expectOnly scans all raw and all transactional values of a keyspace.
func expectOnly(ctx context.Context, raw *rawkv.Client, client *txnkv.Client, wanted [][]byte) error {
	_, values, err := raw.Scan(ctx, nil, nil, 10)
	if err != nil {
		return err
	}
	if err := sameLists("raw values", values, wanted); err != nil {
		return err
	}
	reader, err := client.Begin()
	if err != nil {
		return err
	}
	rows, err := reader.Iter(nil, nil)
	if err != nil {
		return err
	}
	defer rows.Close()
	for values = nil; rows.Valid(); {
		values = append(values, rows.Value())
		if err := rows.Next(); err != nil {
			return err
		}
	}
	return sameLists("transactional values", values, wanted)
}
