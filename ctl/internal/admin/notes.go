package admin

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

// notesWriter returns stderr if a reader sees that stream together with the text of out. Otherwise the notes are discarded,
// because cron mails the standard error of a successful command, and some callers take that output for a failure.
func notesWriter(out *cli.Printer, stderr io.Writer) io.Writer {
	if !out.JSON && (cli.IsTerminal(stderr) || os.SameFile(fileOf(stderr), fileOf(out.W))) {
		return stderr
	}
	return io.Discard
}

// isScreen reports whether w is a terminal. Unlike cli.IsTerminal, isScreen excludes the null device. A note that appears
// at every run needs a screen, because scripts that use 2>&1 would read that note as a part of the result.
func isScreen(w io.Writer) bool {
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
func notesOf(rows []memberStatus) []Finding {
	return slices.Concat(connectionNotes(rows), settingsNotes(rows), linkNotes(rows))
}

func linkNotes(rows []memberStatus) []Finding {
	links := linksOf(rows)
	return slices.Concat(resetNotes(links), distantLeaderNotes(rows, links))
}

// connectionNotes returns a note for each member that responds, but is near its connection limit.
func connectionNotes(rows []memberStatus) (notes []Finding) {
	for _, r := range rows {
		if !r.connections.Near() || r.Reason == reason.ConnectionLimit {
			continue
		}
		next := reason.ConnectionsAdvice
		if len(r.connections.Hosts) == 0 {
			next += "; holdfast top and the member's log name the hosts"
		}
		notes = append(notes, Finding{Headline: r.label() + " is near its connection limit", Cause: cli.Visible(r.connections.String()), Next: next})
	}
	return notes
}

// writeNotes prints the measurements of each link, and the notes.
func (d *doctor) writeNotes() {
	for _, l := range linksOf(d.rows) {
		if text := l.measurements(); text != "" && d.showLinks {
			writeFinding(d.notes, finding{Level: "info", About: "link", Found: l.name() + ": " + text})
		}
	}
	d.writeNotesAbout("connections", connectionNotes(d.rows))
	d.writeNotesAbout("settings", settingsNotes(d.rows))
	d.writeNotesAbout("links", linkNotes(d.rows))
}

func (d *doctor) writeNotesAbout(about string, notes []Finding) {
	for _, f := range notes {
		writeFinding(d.notes, finding{Level: levelNotice, About: about, Found: f.Headline + ": " + f.Cause, Do: withConnection(d.cmd, &d.flags.Flags, f.Next)})
	}
}
