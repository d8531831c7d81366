package course

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/course/internal/explore"
	"github.com/holdfast-db/holdfast/course/internal/lab"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// This file has the parts of "holdfast lab" that only the lab "service" uses.

// ownRaft is the value of --raft.
type ownRaft string

func (r *ownRaft) addFlag(c *cobra.Command) {
	c.Flags().StringVar((*string)(r), "raft", "", "lab service: run on your solution of the lab raft in `DIR`, instead of the reference Raft")
}

func (r ownRaft) applyTo(w *lab.Workspace) error {
	if r == "" {
		return nil
	}
	return cli.ExitWith(cli.ExitUsage, w.UseRaft(string(r)))
}

// showServiceCheck is showLab for the lab "service".
func (f *exploreFlags) showServiceCheck(ctx context.Context, c *cobra.Command, b *lab.Build, check lab.Check) error {
	r, film, err := b.FilmService(ctx, check)
	if err != nil {
		return err
	} else if film == nil || len(film.Looks) == 0 {
		return fmt.Errorf("%s has no run to show: %s", check.Name, cli.Visible(r.Reason))
	}
	a := &explore.Answer{
		Title: fmt.Sprintf("Your code: %s, %s", check.Name, r.Run), About: check.About, Command: labCommand("explore", b.Workspace, check.Name),
		Verdict: r.Verdict, Summary: "The run passed.", Events: r.Events, Film: film,
	}
	if r.Verdict != lab.Passed {
		a.Summary = r.Reason + "."
		a.Failure = &explore.Failure{At: r.At, Check: r.Invariant, Sentence: a.Summary,
			Text: strings.TrimSpace(a.Summary + "\n" + strings.Join(r.Stack, "\n") + r.Detail)}
	}
	return f.serve(c, explore.NewRecordedServer(f.sources, a), "#seed=1")
}

func traceService(ctx context.Context, p *cli.Printer, b *lab.Build, check lab.Check) error {
	r, err := b.TraceService(ctx, check)
	if err != nil {
		return err
	}
	var text strings.Builder
	writeIndented(&text, fmt.Sprintf("The trace of %s:\n", r.Run), strings.Join(r.Trace, "\n"))
	if r.Verdict == lab.Passed {
		writeIndented(&text, "\nThe last lines that your code printed, in any run:\n", strings.Join(r.Output, "\n"))
		return p.Print(r, "%s\n%s passed\n", &text, check.Name)
	}
	describeStageFailure(&text, &r)
	return errors.Join(p.Print(r, "%s", &text), cli.ExitWith(cli.ExitNo, fmt.Errorf("%s did not pass", check.Name)))
}
