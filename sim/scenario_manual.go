package sim

import "github.com/holdfast-db/holdfast/sim/internal/script"

// manualStep is a line "manual" or "step", which only the driver of other protocols performs.
type manualStep struct{ do any }

func (s *Scenario) manualStep(t *tokens) (d manualStep, err error) {
	switch {
	case s.foreign == nil:
		err = t.Fail("%s applies only to a protocol; name the protocol with --protocol", t.Peek())
	case t.Next() == "manual":
		d.do, err = script.ParseManual(&t.Line)
	default:
		d.do, err = script.ParseMove(&t.Line)
	}
	return d, err
}

func (manualStep) run(w *World, s *statement) {
	w.scenarioFails(s, "the scenario was parsed for a protocol; run it with harness.Run")
}
