//go:build unix

package keycmd

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// meanwhile is an empty standard input, which ends once the function has run.
type meanwhile func()

func (m meanwhile) Read([]byte) (int, error) {
	m()
	return 0, io.EOF
}

// edited is the result of an edit.
type edited struct {
	code   int
	output string
	left   string // the contents of the remaining temporary files
}

// runEdit runs a script as the editor, with the file in $1. The script starts after during has returned.
func runEdit(t *testing.T, args, script string, during func()) (e edited) {
	dir := filepath.Join(t.TempDir(), "with space")
	must(0, os.Mkdir(dir, 0o755))
	t.Setenv("TMPDIR", dir)
	t.Setenv("EDITOR", "false")
	t.Setenv("VISUAL", "sh -c 'cat; "+script+"' editor")
	var out bytes.Buffer
	root := holdfast.Root()
	root.SetIn(meanwhile(during))
	root.SetOut(&out)
	root.SetErr(&out)
	root.SetArgs(strings.Fields("edit " + args))
	if err := root.Execute(); err != nil {
		e.code = cli.ExitCode(err)
		fmt.Fprint(&out, err)
	}
	e.output = out.String()
	for _, draft := range must(filepath.Glob(dir + "/*")) {
		if !strings.Contains(e.output, draft) {
			t.Errorf("%s remains, but is not named in:\n%s", draft, e.output)
		}
		for _, file := range must(filepath.Glob(draft + "/*")) {
			e.left += string(must(os.ReadFile(file)))
		}
	}
	return e
}

func TestEdit(t *testing.T) {
	c := start(t)
	const missing, save = "(missing)", `echo new >"$1"`
	put := func(key string) { must(c.Put(t.Context(), key, "theirs")) }
	del := func(key string) { must(c.Delete(t.Context(), key)) }
	for i, test := range []struct {
		name, before, script string
		during               func(key string)
		after                string
		want                 edited
	}{
		{"added newline", "old", save, nil, "new", edited{0, "OK revision", ""}},
		{"added CRLF", "old", `printf "new\r\n" >"$1"`, nil, "new", edited{0, "OK revision", ""}},
		{"own newline", "old\n", save, nil, "new\n", edited{0, "OK revision", ""}},
		{"wanted newline", "old", `printf "new\n\n" >"$1"`, nil, "new\n", edited{0, "OK revision", ""}},
		{"only a newline", "old\r", `echo >>"$1"`, nil, "old\r", edited{0, "unchanged", ""}},
		{"new key", missing, save, nil, "new", edited{0, "doesn't exist", ""}},
		{"new key not saved", missing, "true", nil, missing, edited{0, "unchanged", ""}},
		{"private", "old", `ls -ld "${1%/*}" "$1" | cut -c1-10 | xargs echo >"$1.x"; mv "$1.x" "$1"`, nil, "drwx------ -rw-------", edited{0, "OK", ""}},
		{"emptied", "old", `: >"$1"`, nil, "old", edited{1, "the text is empty", ""}},
		{"editor fails", "old", "exit 3", nil, "old", edited{1, "exit status 3", ""}},
		{"editor saves and fails", "old", save + "; exit 3", nil, "old", edited{1, "to write:   holdfast put k10 --if-revision", "new"}},
		{"editor crashes", "old", `echo new >"$1.save"; exit 3`, nil, "old", edited{1, "has left files", "oldnew\n"}},
		{"binary", "\xff", save, nil, "\xff", edited{cli.ExitData, "binary data", ""}},
		{"too large", "old", `yes | head -c 1700000 >"$1"`, nil, "old", edited{1, "Shorten the text", strings.Repeat("y\n", 850000)[:1699999]}},
		{"names the limit", "old", `yes | head -c 1700001 >"$1"`, nil, "old", edited{1, "--max-request-bytes", strings.Repeat("y\n", 850000) + "y"}},
		{"changed", "old", save, put, "theirs", edited{1, "changed the key", "new"}},
		{"changed alike", "old", `echo theirs >"$1"`, put, "theirs", edited{0, "OK revision", ""}},
		{"created", missing, save, put, "theirs", edited{1, "created the key", "new"}},
		{"deleted", "old", save, del, missing, edited{1, "--if-revision 0", "new"}},
		{"added mark", "old", `printf "\357\273\277new" >"$1"`, nil, "new", edited{0, "OK revision", ""}},
		{"own mark", "\ufeffold", `printf er >>"$1"`, nil, "\ufeffolder", edited{0, "OK revision", ""}},
		{"added mark, changed", "old", `printf "\357\273\277new\n" >"$1"`, put, "theirs", edited{1, "changed the key", "new"}},
		{"UTF-16", "old", `printf "\376\377\0n\0\n" >"$1"`, nil, "old", edited{cli.ExitData, "Save that file as UTF-8", "\xfe\xff\x00n\x00\n"}},
		{"Latin-1", "old", `printf "caf\351" >"$1"`, nil, "old", edited{cli.ExitData, "another encoding", "caf\xe9"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			key := fmt.Sprint("k", i)
			if test.before != missing {
				must(c.Put(t.Context(), key, test.before))
			}
			got := runEdit(t, key, test.script, func() {
				if test.during != nil {
					test.during(key)
				}
			})
			after := missing
			for _, kv := range must(c.Get(t.Context(), key)).Kvs {
				after = string(kv.Value)
			}
			if after != test.after || got.code != test.want.code || got.left != test.want.left || !strings.Contains(got.output, test.want.output) {
				t.Errorf("got the value %.50q and %.400q, want %q and %.400q", after, fmt.Sprint(got), test.after, fmt.Sprint(test.want))
			}
		})
	}

	lease := must(c.Grant(t.Context(), 3600)).ID
	must(c.Put(t.Context(), "leased", "old", clientv3.WithLease(lease)))
	runEdit(t, "leased", save, func() {})
	if kv := must(c.Get(t.Context(), "leased")).Kvs[0]; string(kv.Value) != "new" || kv.Lease != int64(lease) {
		t.Errorf("a leased key became %v", kv)
	}
}

// timingOutMember has no keys, and reports a timeout for each transaction with a comparison.
type timingOutMember struct{ pb.UnimplementedKVServer }

func (timingOutMember) Range(context.Context, *pb.RangeRequest) (*pb.RangeResponse, error) {
	return &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: 1}}, nil
}

func (timingOutMember) Txn(_ context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	if len(r.Compare) > 0 {
		return nil, rpctypes.ErrGRPCTimeout
	}
	empty := &pb.ResponseOp{Response: &pb.ResponseOp_ResponseRange{ResponseRange: &pb.RangeResponse{}}}
	return &pb.TxnResponse{Header: &pb.ResponseHeader{Revision: 1}, Succeeded: true, Responses: []*pb.ResponseOp{empty}}, nil
}

func TestUnknownOutcomeIsNamed(t *testing.T) {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	s := grpc.NewServer()
	pb.RegisterKVServer(s, timingOutMember{})
	go s.Serve(listener)
	defer s.Stop()
	t.Setenv("HOLDFAST_COMMAND_TIMEOUT", "1m")
	member := " --endpoints " + listener.Addr().String()
	got := runEdit(t, "k"+member, `echo new >"$1"`, func() {})
	if got.code != cli.ExitUnavailable || got.left != "new" || !strings.Contains(got.output, "outcome unknown") || !strings.Contains(got.output, "--if-revision 0"+member) {
		t.Errorf("edit: got %v", got)
	}
	for flags, unknown := range map[string]bool{member: true, " --timeout 200ms --endpoints " + proc.UnusedAddress(t): false} {
		root := holdfast.Root()
		root.SetIn(strings.NewReader("mod(\"k\") = \"0\"\n\nput k v\n\n\n"))
		root.SetArgs(strings.Fields("txn" + flags))
		if err := root.Execute(); cli.ExitCode(err) != cli.ExitUnavailable || strings.Contains(err.Error(), "outcome unknown") != unknown {
			t.Errorf("txn%s: got %v", flags, err)
		}
	}
}
