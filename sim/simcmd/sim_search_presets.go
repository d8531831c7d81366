package simcmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/consensus/harness"
)

// preset is a search whose result docs/lab/search.md publishes for package raft. about describes the start.
type preset struct {
	name, about, start string
	bounds             harness.Bounds
	reaches            []string // the events without which the search would miss its subject
}

// missed returns the events that a complete search should have reached.
func (p preset) missed(v *harness.Verdict) []string {
	return slices.DeleteFunc(slices.Clone(p.reaches), func(event string) bool { return !v.Complete || slices.Contains(v.Reached, event) })
}

// Parts of starts.
const (
	paperRules = "prevote off\ncheckquorum off\n"
	leader     = "campaign 1\nwait 5ms\n"
	elected    = paperRules + leader
	deposed    = elected + "isolate 1\nburst 1 times 2\ncampaign 2\nwait 5ms\nput k a on 2\nreconnect\n"
)

var presets = []preset{
	{"elections", "new members", paperRules,
		harness.Bounds{Messages: 2, Timeouts: 3},
		[]string{harness.EventElection, harness.EventLeaderChange}},
	{"four-members", "four new members", "nodes 4\n" + paperRules,
		harness.Bounds{Messages: 2, Timeouts: 2},
		[]string{harness.EventElection}},
	{"prevote", "new members with PreVote and CheckQuorum", "",
		harness.Bounds{Messages: 2, Timeouts: 2, Duplicates: 1},
		[]string{harness.EventElection}},
	{"replication", "a leader", elected,
		harness.Bounds{Messages: 2, Heartbeats: 1, Puts: 2, Duplicates: 1},
		[]string{harness.EventWrite}},
	{"syncs", "new members", paperRules,
		harness.Bounds{Messages: 1, Timeouts: 2, Crashes: 2, SlowDisks: []int{1, 2, 3}},
		[]string{harness.EventElection, harness.EventCommit}},
	{"unsynced-tail", "a leader with two unsynced entries, and a follower that lags",
		elected + "isolate 3\nput k a on 1\nisolate 1\nburst 1 times 2\nwait 10us\nreconnect\nmanual disks 1\nstep drop\n",
		harness.Bounds{Messages: 1, Timeouts: 2, Heartbeats: 1, Crashes: 1, SlowDisks: []int{1, 2, 3}},
		[]string{harness.EventLeaderChange, harness.EventCommit}},
	{"reads", "a leader that has served a read", elected + "send get k on 1\nwait 5ms\n",
		harness.Bounds{Messages: 1, Timeouts: 1, Heartbeats: 1, Puts: 1, Reads: 1},
		[]string{harness.EventWriteAfterFailover, harness.EventRead}},
	{"deposed-reads", "five members with an old and a new leader", "nodes 5\n" + elected + "partition 1 2 | 3 4 5\ncampaign 3\nwait 5ms\nreconnect\n",
		harness.Bounds{Messages: 2, Puts: 1, Reads: 2},
		[]string{harness.EventWrite, harness.EventRead}},
	{"snapshots", "a deposed leader with a conflicting log", deposed,
		harness.Bounds{Messages: 2, Heartbeats: 1, Puts: 1, Duplicates: 1, Snapshots: 2, SlowDisks: []int{1}},
		[]string{harness.EventSnapshot, harness.EventSnapshotInstall}},
	{"snapshot-crashes", "a deposed leader with a conflicting log", deposed,
		harness.Bounds{Messages: 2, Heartbeats: 1, Crashes: 2, Snapshots: 2, SlowDisks: []int{1, 2, 3}},
		[]string{harness.EventSnapshot, harness.EventSnapshotInstall}},
	{"timers", "new members with PreVote and CheckQuorum", "",
		harness.Bounds{Messages: 2, Timeouts: 2, TickTimeouts: 2},
		[]string{harness.EventLeaderChange, harness.EventStepDown}},
	{"failover", "a leader with PreVote and CheckQuorum", leader,
		harness.Bounds{Messages: 2, Timeouts: 2, TickTimeouts: 2, Puts: 1},
		[]string{harness.EventLeaderChange, harness.EventWriteAfterFailover}},
	{"step-down", "a leader with PreVote and CheckQuorum", leader,
		harness.Bounds{Messages: 1, Timeouts: 3, TickTimeouts: 3, Reads: 1},
		[]string{harness.EventStepDown, harness.EventLeaderChange, harness.EventRead}},
}

func presetNames() string {
	var names []string
	for _, p := range presets {
		names = append(names, p.name)
	}
	return strings.Join(names, ", ") + ", or all"
}

func presetsNamed(name string, protocol consensus.Protocol) (list []preset, err error) {
	for _, p := range presets {
		if _, ok := protocol.Params["MessageEntries"]; ok { // Figure 8 needs an old entry to travel without the no-op
			p.start = "set Protocol.MessageEntries 1\n" + p.start
		}
		if name == p.name || name == "all" {
			list = append(list, p)
		}
	}
	if list == nil {
		err = fmt.Errorf("there is no preset %q; use %s", name, presetNames())
	}
	return list, err
}
