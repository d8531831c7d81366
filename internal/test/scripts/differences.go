package main

import "slices"

const (
	release07 = "1ffe4fa5"
	release08 = "af90b8d3"
)

// difference permits the current build to differ from releases. The reason must say why the old result was wrong, why
// an addition is harmless, or why two releases can't both be served. That a change is documented is no reason.
type difference struct {
	releases []string
	cases    string // a regular expression for names of cases
	// was and now are regular expressions. Their matches are erased from the lines that only the release has, and that
	// only the current build has. The remainders must be equal.
	was, now string
	reason   string
}

var (
	from07   = []string{release07}
	fromBoth = []string{release07, release08}
)

// anything leaves the other release as the only oracle of a case.
const anything = `.*`

var differences = slices.Concat(wrongResults, additions, contradictions)

var wrongResults = []difference{{
	from07, `elsewhere`, anything, anything,
	"Requests went at random to the cluster that the caller had overridden.",
}, {
	from07, `-loop-prompt/`, anything, anything,
	"The login consumed the loop's next item as the password, and failed.",
}, {
	from07, `watch_burst`, `^out \d+$`, `^out 40$`,
	"A slow consumer lost events in a compaction.",
}, {
	from07, `doctor_with_bundle`, `^out 1$`, `^out 0$`,
	"A CA that nothing uses failed a healthy member.",
}, {
	from07, `holdfast status`, `^out (last change of leader.*|MEMBER was paused .*|)$`, ``,
	"Scripts took these notes for rows of the table. The notes are on standard error.",
}, {
	from07, `-- \./busy`, `^survivor (sleep|bash)$`, ``,
	"A child of the stopped command continued, and could overwrite its successor's work.",
}, {
	from07, `(lock|elect|election)/holdfast watch .*daemon`, `^survivor sleep$`, ``,
	"The worker outlived the lock, and ran beside the next holder's worker.",
}, {
	from07, `holdfast watch .*ask timed|terminal-lock/holdfast watch .*ask trapping`, anything, anything,
	"The prompt never got the terminal.",
}}

var additions = []difference{{
	fromBoth, `holdfast version`, `\b3\.7\.4\b`, `\b3\.7\.5\b`,
	"The version says which etcd's API is served. A script sees the same change when etcd gets a patch release.",
}, {
	from07, `holdfast status.* json`, ``, `^json \[\]\.leader_change\..*`,
	"A reader of JSON ignores a further field.",
}, {
	fromBoth, `holdfast status.* json`, ``, `^json \[\]\.leader_priority\b.*`,
	"A reader of JSON ignores a further field.",
}, {
	fromBoth, `holdfast status.* json`, `^json \[\]\.pause\..*`, `^json \[\]\.pause\..*`,
	"A pause appears only on a busy machine, with any binary.",
}, {
	from07, `/(terminal.*|job-control)/holdfast status --watch`, ``, `^out last change of leader.*`,
	"This note is part of the screen that a terminal shows. No script reads that screen.",
}, {
	fromBoth, `/(terminal.*|job-control)/holdfast status --watch`, `^out MEMBER was paused .*`, `^out MEMBER was paused .*`,
	"A pause appears only on a busy machine, with any binary.",
}, {
	fromBoth, `holdfast backup .*json`, ``, `^json \.endpoint=.*`,
	"A reader of JSON ignores a further field.",
}, {
	from07, `holdfast lab list`, ``, anything,
	"The list has further labs.",
}, {
	from07, `holdfast config show --origin`, ``, `^out (leader-priority|force-failover-id|disable-admission): .* # default$`,
	"The list has further settings, with their defaults.",
}}

// contradictions are the cases in which no behavior serves the scripts of both releases.
var contradictions []difference
