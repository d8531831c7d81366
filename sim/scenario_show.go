package sim

import (
	"slices"
	"strings"
)

// noteShow: the scenario introduces parts of the explorer's picture. Note.What lists the parts.
const noteShow NoteKind = "show"

// partNames are the parts that the explorer can hide (web/film.js), "all" of them, and the heartbeats, which are
// otherwise drawn only if the user asks for them.
var partNames = []string{"roles", "clients", "logs", "messages", "commits", "terms", "timers", "requests", "all", "heartbeats"}

// showStep is "show [PART …]". In a scenario with this step, the explorer hides each part until a step names the part.
type showStep struct{ parts []string }

func (t *tokens) showStep() (step, error) {
	t.Next()
	d := &showStep{}
	for !t.Done() {
		if !slices.Contains(partNames, t.Peek()) {
			return nil, t.WantOf("a part of the picture", partNames)
		}
		d.parts = append(d.parts, t.Next())
	}
	return d, nil
}

func (d *showStep) run(w *World, s *statement) {
	w.observer.note(Note{Kind: noteShow, What: strings.Join(d.parts, " "), Line: s.line, Text: s.text})
}
