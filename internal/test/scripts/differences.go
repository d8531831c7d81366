package main

import "slices"

const (
	release06 = "75b31be2"
	release07 = "1ffe4fa5"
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
	from06   = []string{release06}
	from07   = []string{release07}
	fromBoth = []string{release06, release07}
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
	fromBoth, `-- \./busy`, `^survivor (sleep|bash)$`, ``,
	"A child of the stopped command continued, and could overwrite its successor's work.",
}, {
	from06, `slow-reader/holdfast watch .*-- \./busy`, `^(exit never|survivor (sleep|bash|cat))$`, `^exit 0$`,
	"That child also kept the pipe open, so the pipeline never ended.",
}, {
	from07, `(lock|elect|election)/holdfast watch .*daemon`, `^survivor sleep$`, ``,
	"The worker outlived the lock, and ran beside the next holder's worker.",
}, {
	from07, `holdfast watch .*ask timed|terminal-lock/holdfast watch .*ask trapping`, anything, anything,
	"The prompt never got the terminal.",
}, {
	from06, `terminal-lock/holdfast (lock|elect) .*ask`, anything, anything,
	"A prompt below two locks never got the terminal.",
}, {
	from06, `sigquit/holdfast watch .* -- `, `^exit 2$`, `^exit 1$`,
	"Go's runtime aborted watch, and left the command running. The exit code is still an error.",
}}

var additions = []difference{{
	from06, `/piped-password/`, anything, anything,
	"Without a terminal, the login always failed. The password now comes from standard input, as in etcdctl.",
}, {
	from06, `/piped-to-script/`, `^out secret$`, ``,
	"A line of input that is the user's password replaces the prompt.",
}, {
	from06, `holdfast status.* json`, ``, `^json \[\]\.release=.*`,
	"A reader of JSON ignores a further field.",
}, {
	fromBoth, `holdfast status.* json`, `^json \[\]\.pause\..*`, `^json \[\]\.(pause|leader_change)\..*`,
	"These fields are additions too. A pause appears only on a busy machine.",
}, {
	fromBoth, `/(terminal.*|job-control)/holdfast status --watch`, ``, `^out (last change of leader|MEMBER was paused ).*`,
	"These notes are part of the screen that a terminal shows. No script reads that screen.",
}, {
	from06, `/wrapper/holdfast kv`, ``, `,ADDRESS$`,
	"The command that undoes the change lists a further member of the same cluster.",
}, {
	fromBoth, `holdfast lab list`, ``, anything,
	"The list has further labs.",
}, {
	fromBoth, `holdfast config show --origin`, ``, `^out (leader-priority|force-failover-id|disable-admission): .* # default$`,
	"The list has further settings, with their defaults.",
}}

// contradictions are the cases in which no behavior serves the scripts of both releases.
var contradictions = []difference{{
	from06, `holdfast status`, `( -){7}$`, ` (RELEASE|VERSION)$|( -){8}$`,
	"The last column is LINEAGE in 0.6, and RELEASE in 0.7. With RELEASE, each column of either release keeps its position from the left.",
}, {
	from06, `wrapper-elsewhere/holdfast (status|health|doctor|support)`, anything, anything,
	"0.6 checks the last --endpoints, and 0.7 checks all. These commands change nothing, and an omitted endpoint could hide a split.",
}, {
	from06, `/(terminal|job-control|timeout|stopped-watch)/holdfast watch .*daemon`, ``, `^survivor sleep$`,
	"A signal for the process group of watch ends the daemons of finished runs in 0.6, but not in 0.7. No service is stopped unasked.",
}, {
	from06, `/(terminal|job-control)/holdfast watch .*ask trapping`, ` secret$`, ``,
	"A reader that ignores SIGTTIN needs the terminal at once, as in 0.6. Ctrl-C would then skip a script's SIGTERM cleanup of 0.7.",
}}
