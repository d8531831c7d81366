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
