// Command runner performs one job of a rebuild.Runner. It links the simulator without the server, which keeps builds fast.
//
//	runner judge|film|hint|stage|store|service RESULT-FILE < request.json
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"runtime/debug"
	"strings"

	"github.com/holdfast-db/holdfast/course/engine"
	"github.com/holdfast-db/holdfast/course/internal/explore"
	"github.com/holdfast-db/holdfast/course/internal/lab/cluster"
	"github.com/holdfast-db/holdfast/course/internal/lab/stage"
	"github.com/holdfast-db/holdfast/course/internal/lab/store"
	"github.com/holdfast-db/holdfast/course/internal/lab/unit"
	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/laboratory/protocols"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

// openStore is set by a file that the build of the lab "store" adds.
var openStore engine.Open

// service is set by a file that the build of the lab "service" adds.
var service cluster.Solution

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: runner judge|film|hint|stage|store|service RESULT-FILE")
	}
	debug.SetGCPercent(400) // a run allocates much and keeps little
	value, err := perform(os.Args[1], json.NewDecoder(os.Stdin))
	response := rebuild.Response{Value: value}
	if err != nil {
		response = rebuild.Response{Error: err.Error()}
	}
	text, err := json.Marshal(response)
	if err == nil {
		err = os.WriteFile(os.Args[2], text, 0o600)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func perform(job string, input *json.Decoder) (any, error) {
	if job == "film" {
		var request explore.Job
		if err := input.Decode(&request); err != nil {
			return nil, err
		}
		return request.Play()
	}
	if job == "stage" {
		return performStage(input)
	}
	if job == "service" {
		return performService(input)
	}
	if job == "store" {
		var request store.Job
		if err := input.Decode(&request); err != nil {
			return nil, err
		}
		return request.Perform(openStore)
	}
	var run rebuild.Run
	if err := input.Decode(&run); err != nil {
		return nil, err
	}
	if run.Unit != "" {
		return judgeUnit(unit.Checks()[run.Unit]), nil
	}
	o, err := options(run)
	if err != nil {
		return nil, err
	}
	if job == "hint" {
		return explore.Hint(o)
	}
	r := sim.Run(o)
	outcome := rebuild.Outcome{Verdict: r.Class.String(), Events: r.Events}
	if r.Failure != nil {
		outcome.Check, outcome.Reason, outcome.At = r.Failure.Check, r.Failure.Text, r.Failure.At
	}
	return outcome, nil
}

func performStage(input *json.Decoder) (any, error) {
	var job stage.Job
	if err := input.Decode(&job); err != nil {
		return nil, err
	}
	p, err := protocols.Find(stage.ProtocolName)
	if err != nil {
		return nil, err
	}
	return job.Perform(p)
}

func performService(input *json.Decoder) (any, error) {
	var job cluster.Job
	if err := input.Decode(&job); err != nil {
		return nil, err
	}
	if !job.OwnRaft {
		return job.Perform(service, cluster.Reference)
	}
	p, err := protocols.Find(stage.ProtocolName)
	if err != nil {
		return nil, err
	}
	return job.Perform(service, p)
}

func judgeUnit(c unit.Check) (o rebuild.Outcome) {
	defer func() {
		if p := recover(); p != nil {
			o = rebuild.Outcome{Verdict: sim.Crashed.String(), Reason: fmt.Sprintf("%v\n%s", p, debug.Stack())}
		}
	}()
	switch v := c.Run(); {
	case v == nil:
		return rebuild.Outcome{Verdict: sim.Passed.String()}
	case v.Unsafe:
		return rebuild.Outcome{Verdict: sim.Unsafe.String(), Reason: v.Harm}
	default:
		return rebuild.Outcome{Verdict: unit.Failed, Reason: v.Harm}
	}
}

// options leaves Porcupine off, as the explorer does, so that the explorer can show each failure. A lab's score depends
// only on visible harm, so latent faults don't count.
func options(run rebuild.Run) (o sim.Options, err error) {
	o.SkipLatent = true
	if run.Text != "" {
		o.Scenario, err = sim.ParseScenario(run.Text)
		return o, err
	}
	o.Seed = run.Seed
	if run.Faults != "" {
		o.Faults = strings.Split(run.Faults, ",")
	}
	return o, sim.CheckFaults(o.Faults)
}
