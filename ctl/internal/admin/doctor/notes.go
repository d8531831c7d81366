package doctor

import "github.com/holdfast-db/holdfast/ctl/internal/admin/status"

// writeNotes prints the measurements of each link, and the notes.
func (d *doctor) writeNotes() {
	for _, l := range status.LinksOf(d.rows) {
		if text := l.Measurements(); text != "" && d.showLinks {
			writeFinding(d.notes, finding{Level: "info", About: "link", Found: l.Name() + ": " + text})
		}
	}
	d.writeNotesAbout("connections", status.ConnectionNotes(d.rows))
	d.writeNotesAbout("settings", status.SettingsNotes(d.rows))
	d.writeNotesAbout("links", status.LinkNotes(d.rows))
	d.writeNotesAbout("format", status.FormatNotes(d.rows))
}

func (d *doctor) writeNotesAbout(about string, notes []status.Finding) {
	for _, f := range notes {
		writeFinding(d.notes, finding{Level: levelNotice, About: about, Found: f.Headline + ": " + f.Cause, Do: status.WithConnection(d.cmd, &d.flags.Flags, f.Next)})
	}
}
