package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
)

// StartError explains why the user's command can't start, with the exit code of a shell.
func StartError(err error) error {
	code := ExitNotExecutable
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, os.ErrNotExist) {
		code = ExitNoCommand
	}
	return ExitWith(code, ExplainStart(err))
}

// ExplainStart adds the cause and the remedy to an error of exec, and returns any other error unchanged. The system's
// error can mislead: for a script whose interpreter is missing, it says that the script doesn't exist.
func ExplainStart(err error) error {
	var head []byte
	if failed, ok := errors.AsType[*os.PathError](err); ok {
		head = readHead(failed.Path)
	}
	line, _, _ := bytes.Cut(head, []byte("\n"))
	script := bytes.HasPrefix(line, []byte("#!"))
	missing := errors.Is(err, os.ErrNotExist)
	var advice string
	switch {
	case script && missing && bytes.HasSuffix(line, []byte("\r")):
		advice = "the script has Windows line ends: save the script with Unix line ends"
	case script && (missing || errors.Is(err, syscall.ENOEXEC) || errors.Is(err, os.ErrPermission)):
		advice = fmt.Sprintf("the interpreter in the line %q can't run: install the interpreter, or correct that line", line)
	case missing && head != nil:
		advice = "the program exists, but its dynamic loader doesn't: use a build for this system"
	case missing, errors.Is(err, exec.ErrNotFound):
		advice = "pass a program and its arguments, or sh -c 'SCRIPT'"
	case errors.Is(err, syscall.ENOEXEC) && bytes.IndexByte(head, 0) >= 0:
		advice = "the file is not a program for this system and processor: use another build"
	case errors.Is(err, syscall.ENOEXEC):
		advice = `the script doesn't begin with "#!": add a first line such as #!/bin/sh`
	case errors.Is(err, os.ErrPermission):
		advice = "the file is not executable for this user: run chmod +x, or check its directories and their mount options"
	default:
		return err
	}
	return fmt.Errorf("%w; %s", err, advice)
}

// readHead returns as much of a file as the kernel examines, or nil.
func readHead(path string) []byte {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // opening a pipe would block
		return nil
	}
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close()
	head, _ := io.ReadAll(io.LimitReader(file, 256)) // a part is enough for a hint
	return head
}
