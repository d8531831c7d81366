package keycmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/etcdctl"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const txnHelp = `Run one atomic transaction from standard input, with the input and output of "etcdctl txn".
The input has three lists with one item in each line. An empty line ends each list, even an
empty list: the comparisons, the requests to run if all comparisons hold, and the requests to
run otherwise. The output is SUCCESS or FAILURE, followed by the response to each request.

A comparison is value, version, create, mod or lease, a key, one of = != < >, and a constant:
mod("KEY") = "7". A key that doesn't exist has create("KEY") = "0". The requests are:

  put KEY VALUE   --lease ID, --prev-kv, --ignore-value, --ignore-lease
  del KEY         --prefix, --from-key, --prev-kv, or a second key with --range
  get KEY [END]   --prefix, --from-key, --rev N, --limit N, --keys-only, ...

Put quotes around a word that has spaces. Double quotes decode escapes such as \n and \xff.
Input that etcdctl would partly ignore, such as a word after VALUE, is refused. So is a line
that reaches a terminal's length limit. Errors are reported after the third empty line.
The input may have 100,000 lines.

Exit codes: 0 after SUCCESS and also after FAILURE, as in etcdctl; 1 the request was refused,
64 invalid command line, 65 invalid input, 69 no response, so the outcome may be unknown.`

type txnFlags struct {
	conn.ClientFlags
	interactive bool
	yes         bool
}

func newTxn() *cobra.Command {
	var f txnFlags
	cmd := &cobra.Command{
		Use:   "txn",
		Short: "Compare, read and write several keys in one atomic transaction",
		Long:  txnHelp,
		Example: `  holdfast txn   # asks for the three lists
  printf '\nput a 1\nput b 2\n\n\n' | holdfast txn
  printf 'value("a") = "1"\n\nput a 2\ndel b\n\nget a\n\n' | holdfast txn`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return errors.New(`txn reads the transaction from standard input: pass no argument, and see "holdfast txn --help"`)
			}
			return nil
		},
		RunE: cli.Run(f.run),
	}
	f.Bind(cmd)
	cmd.Flag("output").Usage = "output format: text, json or fields ($HOLDFAST_WRITE_OUT)"
	cmd.Flags().BoolVarP(&f.interactive, "interactive", "i", false, "print a heading before each list, also without a terminal")
	cmd.Flags().BoolVarP(&f.yes, "yes", "y", false, "accept a del whose prefix is empty or only \"/\"")
	return cmd
}

func (f *txnFlags) run(cmd *cobra.Command, _ []string) error {
	if err := etcdctl.CheckFormat(f.Output); err != nil {
		return err
	}
	if f.Output == "table" { // as in the other commands for keys
		f.Output = "text"
	}
	f.ReserveInput()
	config, err := f.Config(cmd.Context())
	if err != nil {
		return err
	}
	txn, err := f.read(cmd)
	if err != nil {
		return cli.ExitWith(cli.ExitData, fmt.Errorf("nothing was sent: %w", err))
	}
	if slices.ContainsFunc(slices.Concat(txn.Success, txn.Failure), deletesRoot) && !f.yes &&
		!safeguard.Confirm(cmd, openTerminal(cmd, false), "A del can cover the whole store. Run the transaction?", false) {
		return errors.New("nothing was sent, because a del can cover the whole store: correct its prefix, or pass --yes")
	}
	return withStore(cmd.Context(), &f.Flags, config, func(ctx context.Context, store changeset.Store) error {
		resp, err := store.Txn(ctx, txn)
		if changeset.ExceedsLimit(err) {
			return fmt.Errorf("%w: split the transaction, or raise the server's --max-txn-ops or --max-request-bytes", err)
		}
		if err != nil {
			return err
		}
		return etcdctl.TxnOutput(resp).Print(cmd.OutOrStdout(), f.Output)
	})
}

func (f *txnFlags) read(cmd *cobra.Command) (*pb.TxnRequest, error) {
	var prompts io.Writer
	if f.interactive {
		prompts = cmd.OutOrStdout()
	} else if safeguard.IsTerminal(cmd.InOrStdin()) {
		prompts = cmd.ErrOrStderr()
		fmt.Fprintln(prompts, `End each list with an empty line. A comparison looks like value("KEY") = "VALUE". Ctrl-C cancels.`)
	}
	var text bytes.Buffer
	txn, err := etcdctl.ReadTxn(io.TeeReader(cmd.InOrStdin(), &text), prompts)
	if err := safeguard.CheckTyped(cmd.InOrStdin(), text.Bytes()); err != nil { // a cut can also cause a syntax error
		return nil, err
	}
	if err != nil {
		return nil, err
	}
	counts := func(op *pb.RequestOp) bool { return op.GetRequestRange().GetCountOnly() }
	if f.Output != "json" && f.Output != "fields" && slices.ContainsFunc(slices.Concat(txn.Success, txn.Failure), counts) {
		return nil, errors.New("--count-only needs another output format: add -o json or -o fields")
	}
	return txn, nil
}

// deletesRoot reports whether a request deletes a prefix that names nothing, as one from a script's unset variable does.
func deletesRoot(op *pb.RequestOp) bool {
	request := op.GetRequestDeleteRange()
	prefix := strings.TrimPrefix(string(request.GetKey()), "\x00") // the lowest key stands for the empty prefix
	return safeguard.IsRoot(prefix) && string(request.GetRangeEnd()) == clientv3.GetPrefixRangeEnd(prefix)
}
