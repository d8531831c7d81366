package e2e

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// transactions has inputs with | for each line break. They run in order, and the lease 1f exists.
var transactions = []string{
	`|||`,
	`|put a 1|put b "two words\n\xff"|put 'c d' {"x":'y'}|put -- e -5|put f "" --lease 1f|put "" ignored --lease=0|||`,
	`|put a 1|put b "two words\n\xff"|put 'c d' {"x":'y'}|put -- e -5|put f "" --lease 1f|put g it's|||`,
	`value("a") = "1"|ver("a") > "0"|c("a") < "010"|m("a") != "1"||put a 2 --prev-kv|put new v --prev-kv|get a||del a||`,
	"val(`a`) = `1`||del a||get a|get missing||",
	"  version(\"a\")   =   \"2\"\r|create(\"none\") = \"0\"\r|\r|\tput   a\t3\r|\r|\r||",
	`mod("a") > "0"||put f v --ignore-lease|put a --ignore-value --lease 1F|get f|get a|||`,
	`|get a e|get "" --prefix --limit 2|get c --prefix --keys-only|get e --from-key --consistency s|get a --rev 2|||`,
	`|get "" --from-key --sort-by modify --order DESCEND|get "" --prefix --sort-by=value|||`,
	`|get "" --prefix --min-mod-rev 3 --max-mod-rev 4|get "" --prefix --min-create-rev 3 --max-create-rev 3|||`,
	`|get a --rev 99|||`,
	`|put a 1|put a 2|||`,
	`|del a --prev-kv|del missing|del b d --range --prev-kv|del ne --prefix|get "" --prefix|||`,
	`|del g --from-key|get "" --prefix|||`,
	`|get "" --prefix --count-only|del "" --prefix --prev-kv|||`,
}

// clusterFields matches the fields of a header that differ between two clusters.
var clusterFields = regexp.MustCompile(`("(cluster_id|member_id|raft_term|ClusterID|MemberID|RaftTerm)" ?: ?)\d+`)

// Each program works on a cluster of its own, so a different request also shows in the later responses.
func TestTxnMatchesEtcdctl(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	for _, flags := range []string{"-i", "-w json", "-w fields"} {
		t.Run(flags, func(t *testing.T) {
			t.Parallel()
			ours := txnRunner(t, serverBinary, flags+" --yes") // the last transaction deletes all keys
			theirs := txnRunner(t, etcdctlBinary, flags)
			succeeded := 0
			for _, input := range transactions {
				if flags == "-i" {
					input = strings.Replace(input, " --count-only", "", 1) // which etcdctl's text omits
				}
				got, want := ours(input), theirs(input)
				if got != want {
					t.Errorf("%s: got %+v\nwant %+v", input, got, want)
				}
				if want.code == 0 {
					succeeded++
				}
			}
			if succeeded != len(transactions)-3 {
				t.Errorf("%d transactions succeeded, want all but three", succeeded)
			}
		})
	}
}

// txnRunner starts a cluster, and returns a function that runs a program's txn there. Each failure has the code 1.
func txnRunner(t *testing.T, program, flags string) func(input string) toolResult {
	endpoint := startCluster(t, 1).Endpoints()[0]
	must(clientv3.RetryLeaseClient(connect(t, endpoint)).LeaseGrant(patient(t), &pb.LeaseGrantRequest{ID: 0x1f, TTL: 3600}))(t)
	return func(input string) toolResult {
		cmd := exec.CommandContext(patient(t), program, words("txn --endpoints "+endpoint+" "+flags)...)
		cmd.Env = toolEnv
		cmd.Stdin = strings.NewReader(strings.ReplaceAll(input, "|", "\n"))
		out, err := cmd.Output()
		if cmd.ProcessState == nil {
			t.Fatal(err)
		}
		return toolResult{clusterFields.ReplaceAllString(string(out), "$1"), min(cmd.ProcessState.ExitCode(), 1)}
	}
}
