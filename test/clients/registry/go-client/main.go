// Administers a registry through Harbor's Go client. Its types are generated from Harbor's OpenAPI
// description, so a response that does not match them is an error. `list` prints the checks, one per
// line, and `run N` runs one.
package main

import (
	"fmt"
	"os"
	"strconv"
)

type check struct {
	name string
	run  func(b *bench) error
}

func main() {
	if err := command(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, words(err))
		os.Exit(1)
	}
}

func command(args []string) error {
	checks := [][]check{
		systemChecks, projectChecks, peopleChecks, groupChecks, robotChecks, contentChecks,
		upkeepChecks, retentionChecks, registryChecks,
	}
	if os.Getenv("HARBOR_ALLOWS_LOOPBACK_WEBHOOKS") == "true" {
		checks = append(checks, webhookChecks)
	}
	var all []check
	for _, group := range checks {
		all = append(all, group...)
	}
	if len(args) == 1 && args[0] == "list" {
		for _, check := range all {
			fmt.Println(check.name)
		}
		return nil
	}
	if len(args) != 2 || args[0] != "run" {
		return fmt.Errorf("usage: harbor-go-client list | run N")
	}
	index, err := strconv.Atoi(args[1])
	if err != nil || index < 0 || index >= len(all) {
		return fmt.Errorf("there is no check %s", args[1])
	}
	b, err := newBench()
	if err != nil {
		return err
	}
	defer b.tidy()
	return all[index].run(b)
}
