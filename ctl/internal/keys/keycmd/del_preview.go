package keycmd

import (
	"context"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// plannedDeletion is the result of del --dry-run.
type plannedDeletion struct {
	deletion
	Outcome string        `json:"outcome"`
	Keys    []cli.JSONKey `json:"keys"`
}

// preview lists the keys that del would delete. Like del, it fails if there are none, or more than --max-deletes.
func (f *delFlags) preview(ctx context.Context, config clientv3.Config, out *cli.Printer) (err error) {
	s, err := f.OpenWith(ctx, config)
	if err != nil {
		return err
	}
	defer s.Close()
	defer func() { err = f.NameTimeout(s.Explain(err)) }()
	ctx, cancel := context.WithTimeout(s.Context, f.Timeout)
	defer cancel()
	counted, err := f.count(ctx, s.Client)
	if err != nil {
		return err
	}
	var lines strings.Builder
	plan := plannedDeletion{Outcome: "dry-run", Keys: []cli.JSONKey{}}
	plan.Revision, err = changeset.Store{Client: s.Client, Timeout: f.Timeout}.Scan(s.Context, f.scope, counted.Header.Revision, func(e changeset.Entry) error {
		plan.Keys = append(plan.Keys, cli.KeyOf([]byte(e.Key)))
		lines.WriteString("delete " + changeset.Text(e.Key) + "\n")
		return nil
	})
	if err != nil {
		return err
	}
	err = out.Print(plan, "%sDry run at revision %d: %s. Nothing was written.\n", lines.String(), plan.Revision, cli.Plural(counted.Count, "deletion"))
	if err == nil && counted.Count == 0 {
		return notFound(ctx, s.Client, f.scope.Key, "to list them, run holdfast del --dry-run --prefix %s")
	}
	return err
}
