package main

import (
	"strings"
	"testing"
)

func TestManualPage(t *testing.T) {
	const help = `Usage:
  holdfast do [flags]

Does it, and doesn't stop.

Words:
  one  1

Examples:
  .\do   # a-b

Flags:
  -h, --help           help for do
      --list strings   which:
                       one (1)

Member:
  --name 'default'
    Its name.

Use "holdfast do [command] --help" for more information about a command.

Exit codes:
  0   done
      indeed
  124 late
`
	const want = `.TH HOLDFAST\-DO 1
.SH NAME
holdfast\-do \- Do it
.SH SYNOPSIS
.nf
  holdfast do [flags]
.fi
.SH DESCRIPTION
.PP
Does it, and doesn\(aqt stop.
.PP
.nf
Words:
  one  1
.fi
.SH OPTIONS
.TP
.B \-h, \-\-help
help for do
.TP
.B \-\-list strings
which:
.br
one (1)
.SS Member
.TP
.B \-\-name \(aqdefault\(aq
Its name.
.SH EXIT STATUS
.TP
.B 0
done
indeed
.TP
.B 124
late
.SH EXAMPLES
.nf
  .\edo   # a\-b
.fi
`
	if got := string(manualPage([]string{"do"}, "Do it", help)); got != want {
		t.Errorf("got:\n%s", got)
	}
}

func TestGroupedCommands(t *testing.T) {
	help := withCommandsHeading(`Usage:
  holdfast [command]

Formats:
  json        A description's list

Server:
  serve       Run it

Keys:
  get         Read
  help        Help

Flags:
  -h, --help   help

Examples:
  holdfast get k

Use "holdfast help exit-codes" for the exit codes.

Exit codes: 0 done.
`)
	if list := subcommandsOf(help); len(list) != 2 || list[0][1] != "serve" || list[1][1] != "get" {
		t.Errorf("commands: %q", list)
	}
	const want = ".SH COMMANDS\n.SS Server\n.TP\n.B serve\nRun it\n.SS Keys\n.TP\n.B get\n"
	if page := string(manualPage(nil, "Do it", help)); !strings.Contains(page, want) {
		t.Errorf("no %q in:\n%s", want, page)
	} else if !strings.Contains(page, ".SH EXIT STATUS\n0 done.\n") {
		t.Errorf("want the exit codes in their own section:\n%s", page)
	} else if !strings.Contains(page, ".SH EXAMPLES\n.nf\n  holdfast get k\n.fi\n") {
		t.Errorf("want only commands among the examples:\n%s", page)
	}
}
