package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/tikv/client-go/v2/util/codec"
)

const (
	spreadTimeout = 2 * time.Minute
	spreadPoll    = 250 * time.Millisecond
)

// A layout is the regions of a key space, as PD's HTTP API shows and changes them.
type layout struct {
	pd   string
	keys keySpace
	// Region boundaries are raw keys as they are, or transactional keys in the memcomparable encoding.
	isRaw bool
}

type peer struct {
	StoreID uint64 `json:"store_id"`
}

// Its keys are in hexadecimal with upper-case digits, which sorts like the bytes.
type region struct {
	ID     uint64 `json:"id"`
	Start  string `json:"start_key"`
	End    string `json:"end_key"`
	Peers  []peer `json:"peers"`
	Leader peer   `json:"leader"`
}

type operator map[string]any

// spread splits the key space into equal regions, and gives their leaders to the stores in turn.
func (l layout) spread(count int) error {
	var refusal error
	for end := time.Now().Add(spreadTimeout); time.Now().Before(end); time.Sleep(spreadPoll) {
		regions, err := l.regions()
		if err != nil {
			return err
		}
		operators := l.splits(regions, count)
		if len(operators) == 0 {
			operators = transfers(regions)
		}
		if len(operators) == 0 && len(regions) >= count {
			return nil
		}
		// PD refuses an operator while the region has another, so the next poll repeats it.
		refusal = nil
		for _, each := range operators {
			refusal = errors.Join(refusal, l.add(each))
		}
	}
	return errors.Join(fmt.Errorf("the leaders of %d regions are not spread after %v", count, spreadTimeout), refusal)
}

// leaders returns how many of the regions each store leads, in the order of the stores' IDs.
func (l layout) leaders() ([]int, error) {
	regions, err := l.regions()
	if err != nil || len(regions) == 0 {
		return nil, err
	}
	stores := regions[0].stores()
	counts := make([]int, len(stores))
	for _, each := range regions {
		if at := slices.Index(stores, each.Leader.StoreID); at >= 0 {
			counts[at]++
		}
	}
	return counts, nil
}

func (l layout) splits(regions []region, count int) (operators []operator) {
	for _, each := range regions {
		var keys []string
		for part := 0; part <= count; part++ {
			if key := l.boundary(part * keyCount / count); each.Start < key && each.endsAfter(key) {
				keys = append(keys, key)
			}
		}
		if len(keys) > 0 {
			operators = append(operators, operator{"name": "split-region", "region_id": each.ID, "policy": "usekey", "keys": keys})
		}
	}
	return operators
}

func transfers(regions []region) (operators []operator) {
	for index, each := range regions {
		stores := each.stores()
		if wanted := stores[index%len(stores)]; each.Leader.StoreID != wanted {
			operators = append(operators, operator{"name": "transfer-leader", "region_id": each.ID, "to_store_id": wanted})
		}
	}
	return operators
}

// regions returns those that overlap the key space, in the order of their keys.
func (l layout) regions() ([]region, error) {
	response, err := http.Get(l.url("regions"))
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	var page struct{ Regions []region }
	if err := json.NewDecoder(response.Body).Decode(&page); err != nil {
		return nil, fmt.Errorf("cannot read PD's regions: %w", err)
	}
	regions := slices.DeleteFunc(page.Regions, func(each region) bool {
		return each.Start >= l.boundary(keyCount) || !each.endsAfter(l.boundary(0))
	})
	slices.SortFunc(regions, func(a, b region) int { return strings.Compare(a.Start, b.Start) })
	return regions, nil
}

func (l layout) add(each operator) error {
	body, err := json.Marshal(each)
	if err != nil {
		return err
	}
	response, err := http.Post(l.url("operators"), "application/json", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		return fmt.Errorf("PD refused %s: %s", each["name"], text)
	}
	return err
}

func (l layout) url(path string) string {
	return "http://" + l.pd + "/pd/api/v1/" + path
}

func (l layout) boundary(index int) string {
	key := l.keys.at(index)
	if !l.isRaw {
		key = codec.EncodeBytes(nil, key)
	}
	return fmt.Sprintf("%X", key)
}

func (r region) endsAfter(key string) bool {
	return r.End == "" || r.End > key
}

func (r region) stores() (ids []uint64) {
	for _, each := range r.Peers {
		ids = append(ids, each.StoreID)
	}
	slices.Sort(ids)
	return ids
}
