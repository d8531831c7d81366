package scripts

// difference permits the current build to differ from the last release. The reason must say why the old result was
// wrong, or why an addition is harmless. That a change is documented is no reason.
type difference struct {
	cases string // a regular expression for names of cases
	// was and now are regular expressions. Their matches are erased from the lines that only the release has, and that
	// only the current build has. The remainders must be equal.
	was, now string
	reason   string
}

var differences = []difference{{
	`holdfast status.* json`, `^json \[\]\.pause\..*`, `^json \[\]\.pause\..*`,
	"A pause appears only on a busy machine, with any binary.",
}, {
	`/(terminal.*|job-control)/holdfast status --watch`, `^out MEMBER was paused .*`, `^out MEMBER was paused .*`,
	"A pause appears only on a busy machine, with any binary.",
}, {
	`holdfast snapshot restore `, `never compacted`, `compacted at N`,
	"The release kept the snapshot's revision, so revisions repeated, and a watcher missed writes without an error.",
}, {
	`holdfast status.* json`, `^$`, `^json \[\]\.(sync|commit)_latency\..*`,
	"The latencies are new fields, which no earlier script reads.",
}, {
	`holdfast status.* json`, `^$`, `^json \[\]\.format(_max)?\b.*`,
	"The formats are new fields, which no earlier script reads.",
}, {
	`holdfast status`, `^$`, ` FSYNC COMMIT$|( (DURATION|-)){2}$`,
	"The new columns come last, so every earlier column keeps its number.",
}, {
	`holdfast (status|doctor)`, `^$`, `.*(slow disk: |every write waits for the syncs|to measure the disk|disk-slow).*`,
	"The release called a cluster with slow disks healthy. A busy machine has slow syncs.",
}, {
	`holdfast doctor`, `if a majority of the members starts on`, `if all members of --initial-cluster start on`,
	"The release described an older rule of founding.",
}, {
	`holdfast doctor`, `(\w+ disk )?p95 fsync|.*every client write waits for an fsync.*|^json \[\]\.level="warning"$`, `(\w+ disk )?the p99 fsync|^json \[\]\.level="ok"$`,
	"The release's doctor and alert judged a disk by different percentiles and limits. A busy machine's syncs can lie between the limits.",
}, {
	`holdfast (status|doctor)`, `(n\d)? is away|(→ )?start the member; `,
	`(n\d)? is unreachable|^out → start the member \(systemctl start holdfast\)$|start the member \(systemctl start holdfast\)\\n`,
	"The release's text had a private word for the condition, and no command to start the member. The fields state and reason are unchanged.",
}, {
	`holdfast status`, `are split:`, `are in a split brain:`,
	"The release's text lacked the usual name of the condition. The fields state and reason are unchanged.",
}, {
	`/sigquit/holdfast register `, `^exit 2$|^store gained .*`, `^exit 0$`,
	"Without a command, the release crashed at SIGQUIT, and its key stayed listed until the lease expired.",
}, {
	`holdfast sim stories `, `^$`, `^out preset textbook$`,
	"Scenarios use the server's settings by default, so a scenario with the earlier settings names them.",
}, {
	`holdfast config show`, `^$`, `^out bootstrap-expect: .*`,
	"The setting is new, and has its own line.",
}, {
	`holdfast kv history`, `^$`, `TIME (USER|-|root|unknown) |^json .*\.(time|user)\b.*`,
	"The time and the user are new. The manual tells scripts to use JSON, where both are new fields.",
}, {
	`holdfast kv rollback.* json`, `^$`, `^json \.to_revision=.*`,
	"The field is new, and names the revision that a time has selected.",
}}
