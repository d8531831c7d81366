package keycmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const editHelp = `Open the value of KEY in $VISUAL or $EDITOR, and write the saved text after the editor has
exited. A missing key is created. A key with a lease keeps its lease. A final newline or a
byte-order mark that the editor adds is removed. The value and the saved text must be UTF-8.

Nothing is written if the editor fails, if the text is unchanged or empty, or if another client
has changed, created or deleted the key in the meantime.

The text is in a temporary file that only you can read. If your text can't be written, that
file remains, and the error has its path and the command that writes the text.`

// editorSessionMin is less than any user's time in an editor. A faster editor has probably handed the file to a window.
const editorSessionMin = time.Second

// edit is one run of the command.
type edit struct {
	conn.ClientFlags
	cmd    *cobra.Command
	config clientv3.Config
	out    *cli.Printer
	opened changeset.Entry // the key before the edit; Mod is 0 for a missing key
	latest changeset.Entry // the key at the last read
}

func newEdit() *cobra.Command {
	var e edit
	cmd := &cobra.Command{
		Use:   "edit KEY",
		Short: "Edit a key's value in $EDITOR, without overwriting a concurrent change",
		Long:  editHelp,
		Example: `  holdfast edit /app/config.yaml
  VISUAL='code --wait' holdfast edit /app/config.yaml`,
		Args: cli.ExactArgs(1),
		RunE: cli.Run(e.run),
	}
	e.Bind(cmd)
	return cmd
}

func (e *edit) run(cmd *cobra.Command, args []string) (err error) {
	e.cmd = cmd
	e.out, err = cli.NewPrinter(cmd.OutOrStdout(), e.Output)
	if err != nil {
		return err
	}
	editor, err := chooseEditor(cmd.InOrStdin())
	if err != nil {
		return cli.ExitWith(cli.ExitUsage, err)
	}
	if err := e.open(args[0]); err != nil {
		return err
	}
	d, err := newDraft(e.opened.Key, e.opened.Value)
	if err != nil {
		return fmt.Errorf("can't create a file for the editor: %w; set $TMPDIR to a writable directory", err)
	}
	began := time.Now()
	if err := d.runEditor(cmd, editor); err != nil {
		return e.abandon(d, err)
	}
	value, err := d.read()
	switch {
	case err != nil:
		return e.abandon(d, err)
	case value == e.opened.Value:
		return e.leaveUnchanged(d, time.Since(began))
	case value == "":
		return e.abandon(d, errors.New(`the text is empty: for an empty value use holdfast put KEY "", and to delete the key use holdfast del`))
	}
	revision, err := e.write(value)
	if err != nil {
		d.trimTo(value)
		return e.keep(d, err)
	}
	d.remove(cmd.ErrOrStderr())
	return e.out.Print(map[string]any{"revision": revision, "changed": true}, "OK revision %d\n", revision)
}

// open reads the key. The connection is closed afterwards, because an edit can outlast a login.
func (e *edit) open(key string) (err error) {
	if key == "" {
		return cli.ExitWith(cli.ExitUsage, errors.New("KEY is empty: pass the name of a key"))
	}
	e.ReserveInput()
	e.config, err = e.Config(e.cmd.Context())
	if err != nil {
		return err
	}
	e.opened.Key = key
	err = withStore(e.cmd.Context(), &e.Flags, e.config, func(ctx context.Context, store changeset.Store) error {
		_, err := store.Scan(ctx, changeset.Scope{Key: key}, 0, func(found changeset.Entry) error {
			e.opened = found
			return nil
		})
		return err
	})
	e.latest = e.opened
	switch {
	case err != nil:
		return err
	case !changeset.IsText(e.opened.Value):
		return cli.ExitWith(cli.ExitData, errors.New(`the value is binary data, which an editor may damage: use "holdfast get KEY --raw > FILE" and "holdfast put KEY < FILE"`))
	case e.opened.Mod == 0:
		fmt.Fprintf(e.cmd.ErrOrStderr(), "The key %s doesn't exist; saving a text creates the key.\n", changeset.Text(key))
	case e.opened.Lease != 0:
		fmt.Fprintf(e.cmd.ErrOrStderr(), "The key has the lease %v, so the key is deleted when that lease ends.\n", cli.LeaseID(e.opened.Lease))
	}
	return nil
}

func (e *edit) leaveUnchanged(d *draft, spent time.Duration) error {
	stderr := e.cmd.ErrOrStderr()
	if d.hasOtherFiles() {
		fmt.Fprintf(stderr, "The editor has left other files, so %s remains.\n", d.dir)
	} else {
		d.remove(stderr)
	}
	if spent < editorSessionMin {
		fmt.Fprintln(stderr, "The editor exited at once. An editor with a window of its own must wait, as with VISUAL='code --wait'.")
	}
	return e.out.Print(map[string]any{"revision": e.opened.Mod, "changed": false}, "unchanged\n")
}

// write stores value if the key is as it was opened, or already has that value.
func (e *edit) write(value string) (revision int64, err error) {
	ctx, stop := cli.UntilSignal(e.cmd.Context()) // after Ctrl-C, the error must still name the file
	defer stop()
	err = withStore(ctx, &e.Flags, e.config, func(ctx context.Context, store changeset.Store) (err error) {
		revision, err = e.attempt(ctx, store, value)
		if errors.As(err, new(*changeset.ConflictError)) { // the next plan says what has changed
			revision, err = e.attempt(ctx, store, value)
		}
		return err
	})
	return revision, err
}

// attempt is an import of one key, which keeps the key's lease, and reads the key after a lost response.
func (e *edit) attempt(ctx context.Context, store changeset.Store, value string) (revision int64, err error) {
	plan, err := store.PlanImport(ctx, []changeset.Entry{{Key: e.opened.Key, Value: value}}, nil, true)
	if err != nil {
		return 0, err
	}
	if err := e.checkUnchanged(plan); err != nil {
		return 0, err
	}
	result, err := store.Apply(ctx, plan, changeset.ApplyOptions{})
	if result.Applied > 0 { // a later change by another client doesn't undo the success
		return result.Revision, nil
	}
	return result.Revision, err
}

// checkUnchanged also compares the values, because a restored cluster can use a revision again.
func (e *edit) checkUnchanged(plan *changeset.Plan) error {
	if len(plan.Changes) == 0 {
		return nil
	}
	e.latest = changeset.Entry{Key: e.opened.Key}
	if current := plan.Changes[0].Old; current != nil {
		e.latest = *current
	}
	switch {
	case e.latest == e.opened:
		return nil
	case e.latest.Mod == 0:
		return errors.New("nothing was written, because the key was deleted or has expired during the edit")
	case e.opened.Mod == 0:
		return fmt.Errorf("nothing was written, because another client created the key during the edit, at revision %d", e.latest.Mod)
	}
	return fmt.Errorf("nothing was written, because another client changed the key during the edit, at revision %d", e.latest.Mod)
}

// abandon returns the error of an edit that ends before the write.
func (e *edit) abandon(d *draft, cause error) error {
	cause = fmt.Errorf("nothing was written, because %w", cause)
	text, err := d.read()
	switch {
	case d.inUse:
	case errors.Is(err, os.ErrNotExist) || err == nil && (text == d.original || text == ""):
		return d.discard(cause)
	case err == nil:
		d.trimTo(text)
	}
	return e.keep(d, cause)
}

// keep adds the next steps to the error of an edit whose text remains in the draft.
func (e *edit) keep(d *draft, cause error) error {
	key := []string{e.opened.Key}
	flags := []string{"--if-revision", strconv.FormatInt(e.latest.Mod, 10)}
	if e.latest.Lease != 0 {
		flags = append(flags, "--lease", cli.LeaseID(e.latest.Lease).String())
	}
	file := safeguard.ShellWord(d.path)
	write := safeguard.CommandLine(e.cmd, &e.Flags, "put", key, flags) + " < " + file
	steps := fmt.Sprintf("  to compare: %s | diff - %s\n  to write:   %s", safeguard.CommandLine(e.cmd, &e.Flags, "get", key, []string{"--raw"}), file, write)
	if errors.Is(cause, errDraftTooLarge) || errors.As(cause, new(*changeset.TooLargeError)) {
		steps = "The text can't be written at this size. Shorten the text in that file, and then run:\n  " + write
	} else if errors.Is(cause, errDraftNotText) {
		steps = "Save that file as UTF-8 without a byte-order mark, and then run:\n  " + write
	}
	return fmt.Errorf("%w\nYour text is in %s; delete that file when you are done.\n%s", cause, file, steps)
}
