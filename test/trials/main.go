// Command trials runs the checks that perform trials on real clusters. Each check is a subcommand with its own package
// and oracle, and has a make target of the same name. These two commands are the same:
//
//	go run ./test/trials procedures -run restore -v
//	make procedures ARGS='-run restore -v'
//
// Package runner has the flags and the steps that the checks share.
package main

import (
	"fmt"
	"os"

	"github.com/holdfast-db/holdfast/test/applications"
	"github.com/holdfast-db/holdfast/test/bystanders"
	"github.com/holdfast-db/holdfast/test/diskfaults"
	"github.com/holdfast-db/holdfast/test/failures"
	"github.com/holdfast-db/holdfast/test/guest"
	"github.com/holdfast-db/holdfast/test/procedures"
	"github.com/holdfast-db/holdfast/test/scripts"
	"github.com/holdfast-db/holdfast/test/sick"
)

var checks = []struct {
	name, about string
	main        func() // parses os.Args
}{
	{"applications", "client libraries through restarts and other events", applications.Main},
	{"bystanders", "a modest client's latency beside each kind of busy client", bystanders.Main},
	{"disk-faults", "damage to each part of a member's files", diskfaults.Main},
	{"failures", "every RPC without a quorum, with a hung disk and so on", failures.Main},
	{"guest", "power cuts, I/O errors and full volumes on an emulated machine", guest.Main},
	{"procedures", "operators' procedures", procedures.Main},
	{"scripts", "the released manual's commands in scripts", scripts.Main},
	{"sick-members", "clients of a cluster with one sick member", sick.Main},
}

func main() {
	for _, check := range checks {
		if len(os.Args) > 1 && os.Args[1] == check.name {
			os.Args = append([]string{"trials " + check.name}, os.Args[2:]...)
			check.main()
			return
		}
	}
	fmt.Fprint(os.Stderr, "Usage: trials CHECK [flags]\n\n")
	for _, check := range checks {
		fmt.Fprintf(os.Stderr, "  %-13s %s\n", check.name, check.about)
	}
	fmt.Fprint(os.Stderr, "\ntrials CHECK -h lists the flags of a check.\n")
	os.Exit(2)
}
