package keycmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

func newLs() *cobra.Command {
	var f conn.ClientFlags
	cmd := &cobra.Command{
		Use:   "ls [DIRECTORY]",
		Short: "List the keys and directories one level below a directory",
		Long: `List the keys and directories one level below DIRECTORY, or at the top level, as of one
revision. A directory is a prefix that ends in "/". Unprintable names are quoted.
"holdfast get --prefix --keys-only" lists all levels.`,
		Example: `  holdfast ls
  holdfast ls /services/`,
		Args: cobra.MaximumNArgs(1),
	}
	f.Bind(cmd)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
		if err != nil {
			return err
		}
		s, err := f.Open(cmd.Context())
		if err != nil {
			return err
		}
		defer s.Close()
		l := lister{session: s, timeout: f.Timeout, out: out}
		return f.NameTimeout(s.Explain(l.list(strings.Join(args, ""))))
	})
	return cmd
}

// pageKeys bounds the keys in one response.
const pageKeys = 1000

type lister struct {
	session  *conn.Session
	timeout  time.Duration // of each request
	out      *cli.Printer
	revision int64  // of the first response
	last     string // the last entry printed
}

// entry is a line of the listing in JSON.
type entry struct {
	cli.JSONKey
	Directory bool `json:"directory"`
}

// list prints the entries below name or, if there are none, the key with that name.
func (l *lister) list(name string) error {
	err := l.scan(changeset.Scope{Key: directory(name), Prefix: true})
	if err != nil || l.last != "" || name == "" {
		return err
	}
	if err := l.scan(changeset.Scope{Key: name}); err != nil || l.last != "" {
		return err
	}
	return explainWildcard(fmt.Errorf("%w or directory", errNotFound), name, "get --prefix %s --keys-only")
}

// scan prints the entries of a scope. It reads at most one page of each subdirectory.
func (l *lister) scan(scope changeset.Scope) error {
	for from, end := scope.Bounds(); ; {
		ctx, cancel := context.WithTimeout(l.session.Context, l.timeout)
		resp, err := l.session.Get(ctx, from, clientv3.WithRange(end), clientv3.WithRev(l.revision), clientv3.WithKeysOnly(), clientv3.WithLimit(pageKeys))
		cancel()
		if err != nil {
			return err
		}
		l.revision = cmp.Or(l.revision, resp.Header.Revision)
		for _, kv := range resp.Kvs {
			name := string(kv.Key)
			from = name + "\x00"
			child, _, nested := strings.Cut(name[len(scope.Key):], "/")
			if nested {
				name = scope.Key + child + "/"
				from = clientv3.GetPrefixRangeEnd(name)
			}
			if name == l.last {
				continue
			}
			l.last = name
			if err := l.out.Print(entry{cli.KeyOf([]byte(name)), nested}, "%s\n", changeset.Text(name)); err != nil {
				return err
			}
		}
		if !resp.More {
			return nil
		}
	}
}
