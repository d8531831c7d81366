//go:build !js

package explore

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

// Solution is the simulator with a student's code for a lab.
type Solution struct {
	// Runner is "" if this process has the protocol of Setup.
	Runner rebuild.Runner
	// Changed has the files that differ from the embedded sources.
	Changed map[string][]byte
	// Command opens the explorer on this code again.
	Command string
	// Setup is set if the code is a whole protocol. Explain, if not nil, rewords the answer for a failed run.
	Setup   *Setup
	Explain func(*Answer)
}

// NewLabServer returns a server whose runs and code links use a student's code.
func NewLabServer(sources *rebuild.Tree, solution Solution) *Server {
	s := NewServer(sources)
	s.solution = &solution
	s.custom = func(ctx context.Context, q *Request) (*Answer, error) {
		a, err := (&Job{Request: *q, Setup: solution.Setup}).playIn(ctx, solution.Runner)
		if err != nil {
			return nil, fmt.Errorf("with your code: %w", err)
		}
		a.Title, a.Command = "Your code: "+a.Title, solution.Command
		if solution.Explain != nil && a.Failure != nil {
			solution.Explain(a)
		}
		return a, nil
	}
	return s
}

var errInLab = errors.New(`this explorer runs only your code; for the bug hunt and for lessons without their rule, run "holdfast explore"`)

// orSolution passes a request for a run to a student's code or a protocol, if the server has any.
func (s *Server) orSolution(answer answerer) answerer {
	return func(r *http.Request, q *Request) (any, error) {
		if s.custom == nil {
			return answer(r, q)
		}
		if q.Bug != "" || r.URL.Path != "/api/play" {
			return nil, errInLab
		}
		s.playing.Lock()
		defer s.playing.Unlock()
		return s.custom(r.Context(), q)
	}
}

// NewRecordedServer returns a server that shows one run of a Raft of package consensus, which the reader can't change.
func NewRecordedServer(sources *rebuild.Tree, a *Answer) *Server {
	s := NewServer(sources)
	a.Protocol = &Implementation{Name: "recorded", View: true, Recorded: true}
	s.custom = func(_ context.Context, q *Request) (*Answer, error) {
		if q.Seed != 1 || len(q.Do) > 0 {
			return nil, errors.New(`this explorer shows only one run; for another run, start "holdfast lab explore" with another check or --seed`)
		}
		return a, nil
	}
	return s
}
