package keycmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// draft is a value in a file for an editor. The file has a private directory, which also protects the editor's swap
// and backup files, and a new file that the editor renames over the old.
type draft struct {
	dir, path string
	original  string
	inUse     bool // the editor may still be running
}

// fileExtension matches the part of a key that lets an editor choose the syntax.
var fileExtension = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^\.\w{1,16}$`) })

func newDraft(key, value string) (*draft, error) {
	dir, err := os.MkdirTemp("", "holdfast-edit-")
	if err != nil {
		return nil, err
	}
	d := &draft{dir: dir, path: filepath.Join(dir, "value"+fileExtension().FindString(path.Ext(key))), original: value}
	if err := os.WriteFile(d.path, []byte(value), 0o600); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return d, nil
}

// chooseEditor returns the user's editor, which may have arguments.
func chooseEditor(stdin io.Reader) (string, error) {
	if editor := cmp.Or(strings.TrimSpace(os.Getenv("VISUAL")), strings.TrimSpace(os.Getenv("EDITOR"))); editor != "" {
		return editor, nil
	}
	if !safeguard.IsTerminal(stdin) {
		return "", errors.New(`there is no terminal for an editor: set $EDITOR, or use "holdfast put KEY < FILE"`)
	}
	for _, editor := range []string{"editor", "vi", "nano", "notepad"} {
		if _, err := exec.LookPath(editor); err == nil {
			return editor, nil
		}
	}
	return "", errors.New("no editor was found: set $EDITOR")
}

// editorCommand treats editor as a shell's command line, unless it names a program.
func editorCommand(editor, file string) *exec.Cmd {
	if _, err := exec.LookPath(editor); err == nil {
		return exec.Command(editor, file)
	}
	if runtime.GOOS != "windows" { // the trap keeps the shell waiting for an editor that survives Ctrl-C
		return exec.Command("/bin/sh", "-c", "trap : INT QUIT; "+editor+` "$@"`, "sh", file)
	}
	program, arguments, _ := strings.Cut(editor, " ")
	if quoted, ok := strings.CutPrefix(editor, `"`); ok {
		program, arguments, _ = strings.Cut(quoted, `"`)
	}
	return exec.Command(program, append(strings.Fields(arguments), file)...)
}

// runEditor waits for the editor. The editor stays in this process's group, so the terminal and the shell treat both as
// one job. The keyboard's signals are the editor's alone: some editors use Ctrl-C to cancel a command.
func (d *draft) runEditor(cmd *cobra.Command, editor string) error {
	child := editorCommand(editor, d.path)
	child.Env = conn.WithoutSecrets(os.Environ())
	child.Stdin = cmd.InOrStdin()
	child.Stdout = cmd.OutOrStdout()
	child.Stderr = cmd.ErrOrStderr()
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, append(cli.EndSignals(), syscall.SIGQUIT)...)
	defer signal.Stop(signals)
	exited := make(chan error, 1)
	go func() { exited <- child.Run() }()
	for {
		select {
		case err := <-exited:
			if err != nil {
				return fmt.Errorf("the editor %q failed (%w)", editor, cli.ExplainStart(err))
			}
			return nil
		case s := <-signals:
			if s != os.Interrupt && s != syscall.SIGQUIT {
				d.inUse = true
				return fmt.Errorf("the edit was ended by a signal (%v)", s)
			}
		}
	}
}

var (
	errDraftTooLarge = errors.New("the text has more than 32 MiB, which no member accepts")
	errDraftNotText  = cli.ExitWith(cli.ExitData, errors.New("the editor has saved binary data, or another encoding than UTF-8"))
)

const byteOrderMark = "\ufeff"

// read returns the saved text, without a byte-order mark and a final line break unless the original has them.
func (d *draft) read() (string, error) {
	file, err := os.Open(d.path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, valueBytesMax+1))
	saved := string(content)
	switch {
	case err != nil:
		return "", err
	case len(saved) > valueBytesMax:
		return "", errDraftTooLarge
	case !changeset.IsText(saved):
		return "", errDraftNotText
	case !strings.HasPrefix(d.original, byteOrderMark):
		saved = strings.TrimPrefix(saved, byteOrderMark)
	}
	text, terminated := strings.CutSuffix(saved, "\n")
	switch {
	case !terminated || strings.HasSuffix(d.original, "\n"):
		return saved, nil
	case strings.HasSuffix(d.original, "\r"):
		return text, nil
	}
	return strings.TrimSuffix(text, "\r"), nil
}

// trimTo removes the bytes that read has dropped, so that "put KEY < FILE" writes the same value. The file is
// overwritten in place, because a full disk must not cost the text.
func (d *draft) trimTo(value string) {
	file, err := os.OpenFile(d.path, os.O_WRONLY, 0)
	if err != nil {
		return
	}
	defer file.Close()
	if _, err := file.WriteString(value); err == nil {
		_ = file.Truncate(int64(len(value)))
	}
}

// hasOtherFiles reports whether the editor has left a file, which may have unsaved text.
func (d *draft) hasOtherFiles() bool {
	files, _ := os.ReadDir(d.dir)
	for _, file := range files {
		if file.Name() != filepath.Base(d.path) {
			return true
		}
	}
	return false
}

// discard returns the error of an edit whose file has no new text. It removes the draft unless the editor has left files.
func (d *draft) discard(cause error) error {
	if d.hasOtherFiles() {
		return fmt.Errorf("%w\nThe editor has left files in %s, which may have your text", cause, safeguard.ShellWord(d.dir))
	}
	return errors.Join(cause, os.RemoveAll(d.dir))
}

func (d *draft) remove(stderr io.Writer) {
	if err := os.RemoveAll(d.dir); err != nil {
		fmt.Fprintf(stderr, "Warning: the temporary file remains: %v\n", err)
	}
}
