// Checks the store with TiKV's official Go client. The suite lists the checks and runs them one by one.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/pingcap/log"
	"go.uber.org/zap"
)

type check struct {
	name string
	run  func(context.Context, cluster) error
}

var checksOf = map[string][]check{
	"raw":          rawChecks,
	"transactions": transactionChecks,
	"protocol":     protocolChecks,
}

func areStoresKilled() bool {
	return os.Getenv("KV_BREAKS") != ""
}

// timesLonger multiplies timeouts if stores are killed during the checks.
func timesLonger() time.Duration {
	if areStoresKilled() {
		return 4
	}
	return 1
}

const checkTimeout = 60 * time.Second

func main() {
	// Silence the library's verbose log. Errors are also returned.
	log.SetLevel(zap.FatalLevel)
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// run accepts `list KIND`, `run KIND INDEX`, or `die HOW` and `scan KEY...`, which the crash checks use.
func run(words []string) error {
	if len(words) > 1 && words[0] == "scan" {
		return scanUnderMerges(clusterOfEnvironment(), words[1:])
	}
	ctx, cancel := context.WithTimeout(context.Background(), timesLonger()*checkTimeout)
	defer cancel()
	if len(words) == 2 && words[0] == "die" {
		return die(ctx, clusterOfEnvironment(), words[1])
	}
	if len(words) < 2 || checksOf[words[1]] == nil {
		return fmt.Errorf("usage: list KIND | run KIND INDEX, of kind raw, transactions or protocol")
	}
	checks := checksOf[words[1]]
	if words[0] == "list" {
		for _, check := range checks {
			fmt.Println(check.name)
		}
		return nil
	}
	index, err := strconv.Atoi(words[len(words)-1])
	if err != nil || index < 0 || index >= len(checks) {
		return fmt.Errorf("there is no check %v", words)
	}
	return checks[index].run(ctx, clusterOfEnvironment())
}
