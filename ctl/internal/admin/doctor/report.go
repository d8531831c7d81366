package doctor

import (
	"bytes"
	"context"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server/options"
)

// Report is the result of an examination, for a support bundle.
type Report struct {
	Findings []byte // the text of "holdfast doctor --links 2>&1"
	Rows     []status.Row
	Pages    []MetricsPage
	DataDir  string
}

// Examine runs all checks of "holdfast doctor", and prints nothing. set is the result of f.Settings.
func Examine(ctx context.Context, f *status.MemberFlags, set *options.Set) Report {
	findings := &bytes.Buffer{}
	d := &doctor{flags: &f.ClientFlags, config: set.Config, defaults: hasDefaults(set), out: &cli.Printer{W: findings}, notes: findings, showLinks: true}
	d.examine(ctx)
	return Report{Findings: findings.Bytes(), Rows: d.rows, Pages: d.pages, DataDir: d.dataDir()}
}
