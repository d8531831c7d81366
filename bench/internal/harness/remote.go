package harness

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// remoteMessage is a message from Remote to Follow. A plan runs in a separate program if it needs libraries that this
// binary must not link. Both programs come from one build, so the messages have no version.
type remoteMessage struct {
	Progress Progress // the message is one if it has a Case
	Results  []remoteResult
	Error    string
}

type remoteResult struct {
	Case                 Case
	Latency, Undisturbed *hdrhistogram.Snapshot
	Rounds               []Round
	Skipped              string
}

// Remote runs the plan and writes progress and results for Follow.
func (p *Plan) Remote(ctx context.Context, w io.Writer) error {
	out := gob.NewEncoder(w)
	p.Progress = func(at Progress) { _ = out.Encode(remoteMessage{Progress: at}) } // who doesn't read it ends this program
	results, err := p.Run(ctx)
	if err != nil {
		return errors.Join(err, out.Encode(remoteMessage{Error: err.Error()}))
	}
	var last remoteMessage
	for i := range results {
		r := &results[i]
		to := remoteResult{Case: *r.Case, Latency: r.Latency.Export(), Undisturbed: r.Undisturbed.Export(), Rounds: r.Rounds}
		if r.Skipped != nil {
			to.Skipped = r.Skipped.Error()
		}
		last.Results = append(last.Results, to)
	}
	return out.Encode(last)
}

// Follow reads the progress and the results that Remote writes, until the stream ends.
func Follow(r io.Reader, progress func(Progress)) (results []Result, err error) {
	in := gob.NewDecoder(r)
	for {
		var m remoteMessage
		switch err := in.Decode(&m); {
		case err != nil:
			return nil, fmt.Errorf("the benchmark process exited early: %w", err)
		case m.Error != "":
			return nil, errors.New(m.Error)
		case m.Progress.Case != nil:
			progress(m.Progress)
			continue
		}
		for i := range m.Results {
			from := &m.Results[i]
			result := Result{Case: &from.Case, Latency: hdrhistogram.Import(from.Latency), Undisturbed: hdrhistogram.Import(from.Undisturbed), Rounds: from.Rounds}
			if from.Skipped != "" {
				result.Skipped = errors.New(from.Skipped)
			}
			results = append(results, result)
		}
		return results, nil
	}
}
