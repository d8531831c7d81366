package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

// Each of these patterns divides a package's tests between two steps: one step runs the matching tests, and the other
// step skips them. The patterns are quoted for Bash.
const (
	// concurrent matches the tests of the group storage that start goroutines.
	concurrent = "'^Test(ViewsBesideWriter|OpenReadsAhead)$'"
	// firstTier matches the tests of the groups simulators and e2e that make test runs.
	firstTier = "'^Test(Scenarios|RecoveryScenarios|SameSeedSameHash|Named|" +
		"ScenariosOnThreeMembers|KillKeepsAcknowledged|WatchAndLeaseSurviveLeaderKill)$'"
	// timedSample matches the tests of the group timed that make test runs.
	timedSample = "'^TestTable$/^(comparisons|range_deletes)$/^all$'"
)

// conformanceSample matches the tests of etcd's client suite that make test-full runs. A long check runs the whole suite.
const conformanceSample = "'^(TestKVPut|TestKVDelete|TestTxnSucc|TestLeaseGrantTimeToLive|TestUserList|TestAuthEnable|TestMemberList)'"

// notRPC lists test files of package server. Every test of that package also runs under grpc-go, unless its file is
// listed. List a file only if none of its tests depends on how client requests are served, and put a test of RPC behavior
// in a file that isn't listed. The listed files wait for restarts and elections, and run only in make test-full.
var notRPC = []string{
	"auto_compaction", "batch_policy", "config", "copies", "corruption", "data_dir", "discovery",
	"discovery_srv", "disk", "election", "lease_checkpoint", "memory_freed", "mend", "move",
	"newest_snapshot", "no_room", "paths", "publish", "readmit", "rebind", "wal_metrics", "wrong_state",
}

var testFunction = regexp.MustCompile(`(?m)^func (Test\w*)`)

// notRPCPattern returns the value of {not-rpc}: a quoted pattern that matches the tests in the files of notRPC.
func notRPCPattern() (string, error) {
	var names []string
	for _, file := range notRPC {
		source, err := os.ReadFile("server/" + file + "_test.go")
		if err != nil {
			return "", fmt.Errorf("%w; correct notRPC in test/plan/selections.go", err)
		}
		for _, match := range testFunction.FindAllStringSubmatch(string(source), -1) {
			names = append(names, match[1])
		}
	}
	return "'^(" + strings.Join(names, "|") + ")$'", nil
}
