package sim

import "testing"

// The leader records member 3's disk, but member 3 loses that disk before it has published its client URLs. Member 3
// therefore joins as a new member, is refused, and never receives a configuration. The member must still rejoin.
func TestMemberWipedBeforeItServedRejoins(t *testing.T) {
	for name, tt := range map[string]struct{ settings, afterJoin string }{
		"direct links":                  {"", ""},
		"connections":                   {"relay on", ""},
		"restarted, so it dials no one": {"relay on", "kill 3 for 100ms"},
	} {
		t.Run(name, func(t *testing.T) {
			wantScenarioPasses(t, tt.settings+`
# The connections open first.
wait 1ms
campaign 1
expect frame 3>1 RequestVoteReply
isolate 3
expect leader 1
put x 1
wait 1s
# With another member list, the operator sets --initial-cluster-state=existing.
add 4
wait 1s
wipe 3 for 100ms
reconnect
expect up 3
`+tt.afterJoin+`
expect count members-taken-in-again >= 1 within 20s
expect voters 1 2 3 within 20s
expect local x 1 on 3
`)
		})
	}
}

// Member 2 loses its disk while it reaches no peer, so it waits as a founder. Without PreVote, it also votes for itself. Other
// founders are replaced before member 2 reaches them, so no majority of its list can refuse it. The member must still rejoin.
func TestWipedFounderRejoinsAfterReplacements(t *testing.T) {
	const second = "add 5\nexpect caught-up 5\nwait 1s\npromote 5 replacing 3"
	for name, tt := range map[string]struct{ settings, replacement, voters string }{
		"one founder, no PreVote":              {"prevote off", "", "2 3 4"},
		"one founder, no PreVote, connections": {"prevote off\nrelay on", "", "2 3 4"},
		"both founders":                        {"", second, "2 4 5"},
		"both founders, connections":           {"relay on", second, "2 4 5"},
	} {
		t.Run(name, func(t *testing.T) {
			wantScenarioPasses(t, tt.settings+`
expect leader
put x 1
wait 1s
isolate 2
wipe 2 for 100ms
expect up 2
wait 5s
add 4
expect caught-up 4
wait 1s
promote 4 replacing 1
wait 5s
`+tt.replacement+`
expect voters `+tt.voters+`
wait 5s
reconnect
expect count members-taken-in-again >= 1 within 20s
expect local x 1 on 2
`)
		})
	}
}
