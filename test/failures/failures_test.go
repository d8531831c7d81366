package failures

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
	"github.com/holdfast-db/holdfast/test/runner"
)

func TestEveryRPCHasRow(t *testing.T) {
	unknown := map[string]bool{}
	for _, c := range calls {
		unknown[strings.Fields(c.name)[0]] = true
	}
	for _, file := range []protoreflect.FileDescriptor{pb.File_rpc_proto, v3lockpb.File_v3lock_proto,
		v3electionpb.File_v3election_proto, healthpb.File_grpc_health_v1_health_proto} {
		for i := range file.Services().Len() {
			service := file.Services().Get(i)
			for j := range service.Methods().Len() {
				rpc := fmt.Sprintf("%s.%s", service.Name(), service.Methods().Get(j).Name())
				if !unknown[rpc] {
					t.Errorf("%s has no row; add a call to calls.go", rpc)
				}
				delete(unknown, rpc)
			}
		}
	}
	for rpc := range unknown {
		t.Errorf("a row is named %s; want the name of an RPC", rpc)
	}
}

func TestJudge(t *testing.T) {
	defer func(saved []difference) { differences = saved }(differences)
	differences = []difference{{condition: "stop", call: "Lock.Lock|Lease.*", ours: "blocks", theirs: "Unavailable.*"}}
	const timeout, renewal = `Unavailable "request timed out"`, "Lease.LeaseKeepAlive once"
	ok, blocked, expired := result{succeeds, 0, ""}, result{blocks, 21, ""}, result{timeout, 7, ""}
	for _, test := range []struct {
		name, call           string
		ours, previous, etcd result
		want                 string
	}{
		{"a busy machine", "KV.Put", result{succeeds, 4, ""}, ok, ok, same},
		{"one more timeout", "KV.Put", result{timeout, 14, ""}, expired, expired, undocumented},
		{"another error", "KV.Put", result{`Unavailable "no leader"`, 7, ""}, expired, expired, undocumented},
		{"a success without an effect", "KV.Put", ok, ok, result{succeeds, 0, "+new value"}, undocumented},
		{"another effect than the release's", "KV.Put", ok, result{succeeds, 0, "+new value"}, ok, undocumented},
		{"an undecided write", "KV.Put", result{timeout, 7, "+new value"}, expired, expired, same},
		{"an abandoned key", "Lock.Lock", result{timeout, 7, "+" + queueKey}, expired, expired, undocumented},
		{"corrected to etcd's result", renewal, expired, blocked, expired, same},
		{"blocks like etcd, unlike the release", "KV.Put", blocked, expired, blocked, undocumented},
		{"fails like etcd, unlike the release", "KV.Put", expired, result{succeeds, 7, ""}, expired, undocumented},
		{"a listed result", "Lock.Lock", blocked, expired, expired, documented},
		{"a listed call with another result", "Lock.Lock", ok, expired, expired, undocumented},
		{"a listed result beside another success", "Lock.Lock", blocked, ok, expired, undocumented},
		{"a listed renewal that blocks", renewal, blocked, blocked, expired, unsafe},
		{"a renewal that outlasts the lease", renewal, result{timeout, 10.5, ""}, expired, blocked, unsafe},
	} {
		c := cell{Condition: "stop", Call: test.call,
			Results: map[string]result{runner.Holdfast: test.ours, runner.Previous: test.previous, runner.Etcd: test.etcd}}
		if got := c.judge(); got != test.want {
			t.Errorf("%s: the verdict is %s, want %s", test.name, got, test.want)
		}
	}
}

func TestManualListsDifferences(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/failures.md")
	if err != nil {
		t.Fatal(err)
	}
	var want []string
	for _, d := range differences {
		want = append(want, fmt.Sprintf("| %s | %s | %s |", d.subject, d.other, d.holdfast))
	}
	_, section, _ := strings.Cut(strings.ReplaceAll(string(page), "\r", ""), "\n## Differences from etcd\n")
	_, section, _ = strings.Cut(section, "---|\n")
	section, _, _ = strings.Cut(section, "\n\n")
	if got := strings.Split(strings.TrimSpace(section), "\n"); !slices.Equal(got, want) {
		t.Errorf("the table of differences in docs/reference/failures.md must have these rows:\n%s", strings.Join(want, "\n"))
	}
}
