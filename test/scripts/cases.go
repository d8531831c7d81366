package scripts

import (
	"hash/crc32"
	"slices"
)

type testCase struct {
	*command
	context  *shellContext
	state    string
	covering bool // the case runs without -all
}

func (c testCase) name() string { return c.state + "/" + c.context.name + "/" + c.line }

// combine returns every case that makes sense.
func combine(commands []*command) (cases []testCase) {
	for _, cmd := range commands {
		for _, context := range contexts {
			possible := statesOf(cmd, context)
			choice := crc32.ChecksumIEEE([]byte(context.name + cmd.line))
			for i, state := range possible {
				chosen := choice%uint32(len(possible)) == uint32(i)
				cases = append(cases, testCase{cmd, context, state, covers(cmd, context, chosen)})
			}
		}
	}
	return cases
}

// covers selects each example in each state, and each command in each context. In the contexts, a command runs only
// in the state that the names have chosen. Commands that need a new cluster are expensive, and get fewer cases.
func covers(cmd *command, context *shellContext, chosenState bool) bool {
	switch {
	case context == plain:
		return cmd.primary || chosenState || !cmd.has(alone)
	case cmd.has(alone):
		return cmd.primary && chosenState && context.name == "terminal"
	default:
		return (cmd.primary || cmd.has(ownMode)) && chosenState
	}
}

func statesOf(cmd *command, context *shellContext) []string {
	switch {
	case context.applies != nil && !context.applies(cmd), cmd.has(prompts) && !context.terminal, cmd.has(ownScript) && context != plain:
		return nil
	case context.state != "":
		return []string{context.state}
	case cmd.has(offline | ownScript):
		return []string{healthy}
	default:
		return states
	}
}

// batchCasesMax keeps a cluster younger than the ages in the examples, and lets the batches of a state run concurrently.
const batchCasesMax = 80

// batches groups the cases that can run one after the other on one cluster.
func batches(cases []testCase) (groups [][]testCase) {
	var single [][]testCase
	for _, state := range states {
		var shared []testCase
		for _, c := range cases {
			switch {
			case c.state != state:
			case c.has(alone):
				single = append(single, []testCase{c})
			case c.has(early):
				shared = slices.Insert(shared, 0, c)
			default:
				shared = append(shared, c)
			}
		}
		groups = slices.AppendSeq(groups, slices.Chunk(shared, batchCasesMax))
	}
	return append(groups, single...)
}

// sampleCases run in make test-full. They have every context and state, and no result that depends on the machine's speed.
var sampleCases = []string{
	"healthy/plain/./delete_elsewhere",
	"healthy/plain/./export_formats",
	"healthy/plain/./watch_first_line",
	"healthy/plain/holdfast get --prefix /services/ -o json",
	"healthy/plain/holdfast get missing",
	"healthy/plain/holdfast kv history /app/db/host",
	"healthy/plain/holdfast kv diff /app/ --from 41",
	"healthy/plain/holdfast kv import .env --prefix /app/",
	"healthy/plain/holdfast import backup.db --dry-run",
	"healthy/plain/holdfast member list -o json",
	"healthy/terminal/holdfast del --prefix /app/",
	"healthy/terminal/holdfast lock locks/a --kill-after 1s -- ./ask stdin",
	"healthy/job-control/holdfast elect elections/a me --kill-after 1s -- ./ask stty",
	"healthy/terminal-lock/holdfast watch config/pool -- ./ask tty",
	"healthy/slow-reader/holdfast watch greeting",
	"healthy/closed-reader/holdfast ls",
	"healthy/wrapper-elsewhere/holdfast del greeting",
	"new-leader/plain/holdfast status",
	"new-leader/plain/holdfast health",
	"new-leader/lost-election/holdfast watch config/pool -- ./daemon",
	"new-leader/lost-lock/holdfast watch config/pool -- ./busy",
	"new-leader/stopped-watch/holdfast lock locks/a",
	"new-leader/timeout/holdfast watch config/pool -- ./busy",
	"new-leader/sigint/holdfast elect elections/a me",
	"new-leader/sighup/holdfast watch greeting",
	"new-leader/sigquit/holdfast watch greeting",
	"new-leader/sigkill/holdfast watch greeting",
	"member-down/plain/holdfast member list",
	"member-down/read-loop/holdfast put greeting hello",
	"member-down/wrapper/holdfast get greeting",
	"member-down/lock/holdfast kv rollback /app/db/host --to 41",
	"member-down/elect/holdfast user list",
	"member-down/watch/holdfast ls /services/",
	"auth/plain/holdfast role get writer",
	"auth/plain/holdfast backup /var/backups/holdfast",
	"auth/terminal/holdfast user add ann",
	"auth/read-loop-prompt/holdfast get greeting",
	"auth/file-loop-prompt/holdfast del greeting",
	"auth/piped-to-script/holdfast get greeting",
	"auth/piped-password/holdfast get greeting",
}
