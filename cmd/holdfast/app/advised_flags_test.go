package app

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/server/options"
)

var (
	// advisedWord matches a program with the words after it, the -- before flags of serve, a flag, or the end of a clause.
	advisedWord = regexp.MustCompile(`\b(holdfast|etcdctl|etcdutl|systemctl|journalctl|git|python3|node)((?: -?[a-z][a-z-]*)+)| --\B|(?:^|[^\w-])--([a-z][a-z0-9-]*[a-z0-9])([-%]?)|\\\n|[;,.:] |["\x60()\n]`)
	// messagesOf lists the commands that print a file's messages. Each must accept the flags named there.
	messagesOf = map[string][]string{
		"server/offline/interchange/digest.go": {"import", "restore"},
		"server/offline/install.go":            {"import", "restore"},
		"server/offline/install_marker.go":     {"import"},
	}
	// txnSyntax lists the files that also name the flags of a request in the input of txn.
	txnSyntax = []string{"ctl/internal/etcdctl/txn_request.go", "ctl/internal/keys/keycmd/txn.go"}
)

// Every flag in a message or a help text exists. After "holdfast COMMAND", that command has the flag.
func TestAdvisedFlagsExist(t *testing.T) {
	root, checked := newRoot(), 0
	sources, err := fs.Glob(os.DirFS("../../.."), "bench/*.go") // the folders below bench have other programs
	if err != nil {
		t.Fatal(err)
	}
	sources = append(sources, "cmd", "ctl", "course", "sim/simcmd", "torture", "linearizability/historycmd",
		"sim/laboratory", "internal/cli", "internal/base/pki", "server", "member", "wal", "snapshot", "transport")
	for file, texts := range stringLiterals(t, sources...) {
		for _, text := range texts {
			if strings.HasPrefix(text, `{"build":`) || strings.HasPrefix(text, "NODE_OPTIONS=") { // the flags of a lab's compiler or runtime
				continue
			}
			program, commands := "", messagesOf[file]
			for _, m := range advisedWord.FindAllStringSubmatch(text, -1) {
				switch flag := m[3]; {
				case m[1] != "":
					program, commands = m[1], []string{m[2]}
				case m[0] == "\\\n" || m[4] != "": // a continued line, or a computed name
				case m[0] == " --":
					commands = []string{"serve"}
				case flag == "":
					program, commands = "", messagesOf[file]
				case slices.Contains(txnSyntax, file) && txnAcceptsFlag(flag):
				case program == "" || program == "holdfast":
					checked++
					if !acceptsFlag(root, flag) || slices.ContainsFunc(commands, func(words string) bool {
						cmd, _, _ := root.Find(strings.Fields(words)) // the root if the words are prose
						return !acceptsFlag(cmd, flag)
					}) {
						t.Errorf("%s: holdfast %v has no flag --%s: %.200q", file, commands, flag, text)
					}
				}
			}
		}
	}
	if checked < 300 {
		t.Errorf("only %d flags were found", checked)
	}
}

// acceptsFlag reports whether cmd or any of its subcommands has a flag.
func acceptsFlag(cmd *cobra.Command, name string) bool {
	if name == "help" || cmd.Flag(name) != nil {
		return true
	}
	if cmd.DisableFlagParsing {
		err := options.New().Parse([]string{"--" + name}, nil)
		if err == nil || !strings.Contains(err.Error(), "not defined") || strings.Contains(cmd.Use, "[--"+name+"]") {
			return true
		}
	}
	return slices.ContainsFunc(cmd.Commands(), func(sub *cobra.Command) bool { return acceptsFlag(sub, name) })
}

// txnAcceptsFlag reports whether get, put or del has a flag in the input of txn. The input is incomplete, so nothing is sent.
func txnAcceptsFlag(name string) bool {
	root := newRoot()
	root.SetArgs([]string{"txn", "--endpoints", "127.0.0.1:1"})
	return slices.ContainsFunc([]string{"get", "put", "del"}, func(request string) bool {
		root.SetIn(strings.NewReader("\n" + request + " k --" + name + "\n"))
		return !strings.Contains(root.Execute().Error(), "unknown flag")
	})
}

// stringLiterals returns the string literals of the non-test files below dirs, by file.
func stringLiterals(t *testing.T, dirs ...string) map[string][]string {
	project, found := os.DirFS("../../.."), map[string][]string{}
	visit := func(name string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(project, name)
		var s scanner.Scanner
		s.Init(token.NewFileSet().AddFile(name, -1, len(source)), source, nil, 0)
		for _, kind, literal := s.Scan(); kind != token.EOF; _, kind, literal = s.Scan() {
			if text, err := strconv.Unquote(literal); kind == token.STRING && err == nil {
				found[name] = append(found[name], text)
			}
		}
		return err
	}
	for _, dir := range dirs {
		if err := fs.WalkDir(project, dir, visit); err != nil {
			t.Fatal(err)
		}
	}
	return found
}
