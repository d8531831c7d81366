package status

import (
	"io"
	"os"
	"slices"

	"golang.org/x/term"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// A note is advice that a healthy cluster can have too. Scripts read the commands' standard output and exit codes, so a
// note changes neither: it goes to standard error, and to the console.

// NotesWriter returns stderr if a reader sees that stream together with the text of out. Otherwise the notes are discarded,
// because cron mails the standard error of a successful command, and some callers take that output for a failure.
func NotesWriter(out *cli.Printer, stderr io.Writer) io.Writer {
	if !out.JSON && (cli.IsTerminal(stderr) || os.SameFile(fileOf(stderr), fileOf(out.W))) {
		return stderr
	}
	return io.Discard
}

// IsScreen reports whether w is a terminal. Unlike cli.IsTerminal, IsScreen excludes the null device. A note that appears
// at every run needs a screen, because scripts that use 2>&1 would read that note as a part of the result.
func IsScreen(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// fileOf returns nil unless w is an open file.
func fileOf(w io.Writer) os.FileInfo {
	f, _ := w.(*os.File)
	info, _ := f.Stat()
	return info
}

// notesOf returns all notes about a cluster.
func notesOf(rows []Row) []Finding {
	return slices.Concat(ConnectionNotes(rows), SettingsNotes(rows), LinkNotes(rows), FormatNotes(rows))
}

// LinkNotes returns the notes about links that keep resetting, and about a distant leader.
func LinkNotes(rows []Row) []Finding {
	links := LinksOf(rows)
	return slices.Concat(resetNotes(links), distantLeaderNotes(rows, links))
}

// ConnectionNotes returns a note for each member that responds, but is near its connection limit.
func ConnectionNotes(rows []Row) (notes []Finding) {
	for _, r := range rows {
		if !r.Connections.Near() || r.Reason == reason.ConnectionLimit {
			continue
		}
		next := reason.ConnectionsAdvice
		if len(r.Connections.Hosts) == 0 {
			next += "; holdfast top and the member's log name the hosts"
		}
		notes = append(notes, Finding{Headline: r.Label() + " is near its connection limit", Cause: cli.Visible(r.Connections.String()), Next: next})
	}
	return notes
}
