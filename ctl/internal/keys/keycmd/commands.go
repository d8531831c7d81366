// Package keycmd implements the everyday commands for keys: put, get, ls, del, edit, txn, watch, env and compaction.
package keycmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// Commands returns the commands that read and write keys.
func Commands() []*cobra.Command {
	return []*cobra.Command{newPut(), newGet(), newLs(), newDel(), newEdit(), newTxn(), newWatch(), newEnv(), newCompaction()}
}

// oneKey requires one argument. In etcdctl, a second argument is the end of a range.
func oneKey(cmd *cobra.Command, args []string) error {
	err := cli.ExactArgs(1)(cmd, args)
	switch {
	case len(args) == 0:
		return fmt.Errorf(`%w; "holdfast ls" lists the keys`, err)
	case len(args) > 1:
		return fmt.Errorf("%w; for several keys use --prefix, or etcdctl for any other range", err)
	}
	return err
}

// withStore connects and runs do, with a timeout for each request.
func withStore(ctx context.Context, f *conn.Flags, config clientv3.Config, do func(context.Context, changeset.Store) error) error {
	s, err := f.OpenWith(ctx, config)
	if err != nil {
		return f.NameTimeout(err)
	}
	defer s.Close()
	err = do(s.Context, changeset.Store{Client: s.Client, Timeout: f.Timeout})
	if unknown, ok := errors.AsType[*changeset.UnknownError](err); ok { // the diagnosis must replace only the cause
		unknown.Err = f.NameTimeout(s.Explain(unknown.Err))
		return cli.ExitWith(cli.ExitUnavailable, err)
	}
	return f.NameTimeout(s.Explain(err))
}

var errNotFound = errors.New("no such key")

// notFound returns the error for a missing key. If the key names a directory, the error includes advice, which is a
// format with the directory as its argument.
func notFound(ctx context.Context, c *clientv3.Client, key, advice string) error {
	dir := directory(key)
	resp, err := c.Get(ctx, dir, clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil || resp.Count == 0 {
		return errNotFound
	}
	return fmt.Errorf("%w, but the prefix %s has %s: %s", errNotFound, changeset.Text(dir), cli.Plural(resp.Count, "key"),
		fmt.Sprintf(advice, safeguard.ShellWord(dir)))
}

// explainWildcard adds the advice for a pattern to the error for a missing key.
func explainWildcard(err error, key, command string) error {
	if advice := safeguard.WildcardAdvice(key, command); advice != "" && errors.Is(err, errNotFound) {
		return fmt.Errorf("%w; %s", err, advice)
	}
	return err
}

// directory returns the prefix of the keys below name.
func directory(name string) string {
	if name == "" || strings.HasSuffix(name, "/") {
		return name
	}
	return name + "/"
}

// row is a key-value pair or an event in JSON.
type row struct {
	cli.JSONKey
	cli.JSONValue
	Create  int64       `json:"create_revision"`
	Mod     int64       `json:"mod_revision"`
	Version int64       `json:"version"`
	Lease   int64       `json:"lease,omitempty"`
	LeaseID cli.LeaseID `json:"lease_id,omitempty"` // as the lease commands take it
	Type    string      `json:"type,omitempty"`     // of an event
}

func rowOf(kv *mvccpb.KeyValue) row {
	return row{
		JSONKey: cli.KeyOf(kv.Key), JSONValue: cli.ValueOf(kv.Value), Create: kv.CreateRevision,
		Mod: kv.ModRevision, Version: kv.Version, Lease: kv.Lease, LeaseID: cli.LeaseID(kv.Lease),
	}
}
