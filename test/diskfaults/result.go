package diskfaults

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// result is the outcome of a fault in a cluster of three.
type result struct {
	Server       string  `json:"server"`
	Where        where   `json:"where"`
	Fault        string  `json:"fault"`
	Killed       bool    `json:"killed"`  // else the member was asked to end, before its disk was damaged
	Noticed      bool    `json:"noticed"` // its log tells of the damage
	Starts       int     `json:"starts"`  // of its process
	Seconds      float64 `json:"seconds"` // until it was back, or there was no hope
	Voter        bool    `json:"voter"`   // with one other member it is a majority
	Acknowledged int     `json:"acknowledged"`
	Missing      int     `json:"missing"`                    // acknowledged keys that the member doesn't serve; with two disks at fault: the cluster
	Complete     int     `json:"complete_members,omitempty"` // with two disks at fault: those that serve all
	Failure      string  `json:"failure,omitempty"`          // of the runner's verdict, after the recovery
	Line         string  `json:"line,omitempty"`             // of its log: the first that tells of the damage, or else the last
}

func (r result) title() string {
	how := "stopped"
	if r.Killed {
		how = "killed"
	}
	return fmt.Sprintf("%s, %s, %s: %s", r.Server, r.Where, how, r.Fault)
}

// good: every acknowledged key is there, and all members are.
func (r result) good() bool {
	return r.Failure == "" && r.Missing == 0 && (r.Voter || r.Complete == 3)
}

func (r result) verdict() string {
	switch {
	case r.Failure != "":
		return r.Failure
	case r.Where == twoDisks, r.Where == noQuorum:
		return fmt.Sprintf("%d of %d keys, %d of 3 members have all keys", r.Acknowledged-r.Missing, r.Acknowledged, r.Complete)
	case r.Missing == r.Acknowledged:
		return "stays down"
	case r.Missing > 0:
		return fmt.Sprintf("serves without %d of %d keys", r.Missing, r.Acknowledged)
	case !r.Voter:
		return "has all keys but doesn't vote"
	case !r.Noticed:
		return fmt.Sprintf("recovers in %.0f s, damage not logged", math.Ceil(r.Seconds))
	}
	return fmt.Sprintf("recovers in %.0f s", math.Ceil(r.Seconds))
}

// outcome has the results of one cluster, and the error of the step that failed, if any.
type outcome struct {
	results []result
	err     error
}

func (o *outcome) String() string {
	if o.err != nil {
		return o.err.Error()
	}
	var verdicts []string
	for _, r := range o.results {
		verdicts = append(verdicts, r.verdict())
	}
	return strings.Join(slices.Compact(verdicts), "; ")
}

func (o *outcome) Details() (lines []string) {
	for _, r := range o.results {
		lines = append(lines, r.Line)
	}
	return lines
}

// failed reports whether a step failed, or Holdfast didn't recover.
func (o *outcome) failed() bool {
	return o.err != nil || slices.ContainsFunc(o.results, func(r result) bool { return r.Server == oursName && !r.good() })
}
