package main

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
	`holdfast status.* json`, `^$`, `^json \[\]\.space\..*`,
	"The use of the quota is a new field, which no earlier script reads.",
}, {
	`/(terminal.*|job-control)/holdfast status --watch`, `^out MEMBER was paused .*`, `^out MEMBER was paused .*`,
	"A pause appears only on a busy machine, with any binary.",
}, {
	`holdfast (status|doctor)`, `^$`, ` --endpoints \S+`,
	"Without the endpoints, a pasted next step changed the members of the default cluster.",
}, {
	`kv rollback --pattern \S+ --to 41$`,
	`^exit (0|signal: broken pipe)$|^out (exit_0|Revision N: 1 deletion|Deleted:|To undo:).*|^store lost key "/app/eu/db/host".*`, `^(out )?exit[ _]1$`,
	"The rollback deletes every key that matches. The release recognized a likely mistake, and deleted the keys in a script anyway.",
}, {
	`holdfast kv (rollback|import) `, `^(out To undo: |json \.undo\b).*`, `^(out To undo: |json \.undo\b).*`,
	"The release's undo named the whole prefix, and so also reverted other clients' later writes.",
}, {
	`/sigkill/holdfast (lock|elect) .*busy`, `^survivor .*`, `^$`,
	"A step of the killed holder's job ran beside the next holder's job.",
}, {
	`holdfast (recover|restore|set-aside) `, `^(out|json) .*var/lib/holdfast/(before-recovery|set-aside)/.*`, `^(out|json) .*var/lib/holdfast/member/(wal/)?(before-recovery|set-aside)/.*`,
	"Outside the folder member, set-aside data made etcd's restore jobs fail, and the member then served an empty store.",
}, {
	`holdfast wal ls`, `^out (member|member\.json|snap) other N$`, `^$`,
	"Those were no files of the WAL, which now has a directory of its own.",
}, {
	`holdfast config show`, `^out cors: "\*"`, `^out cors: ""`,
	"With the old default, any web page could read and delete the keys.",
}, {
	`holdfast config show`, `^out nospace-auto-disarm-percent: 0.*`, `^out (nospace-auto-disarm-percent: 80|peer-admit: "").*`,
	"With the old default, writes stayed blocked after a compaction had made room. No earlier script reads the new setting.",
}, {
	`holdfast du`, `holdfast compaction N$`, `holdfast compaction --keep N --endpoints \S+$`,
	"Without the endpoints, the pasted command discarded the history of the default cluster.",
}, {
	`/wrapper-elsewhere/holdfast health$`, `^exit 0$`, `^exit 69$`,
	"Like status, health checks every endpoint. The release passed for two clusters, so a rolling restart counted a stranger as healthy.",
}, {
	`holdfast sim stories figure-8`, `^out seed \d+$`, `^out seed \d+$`,
	"A seed gives the same schedule only within one build, and the lesson needs its schedule.",
}}
