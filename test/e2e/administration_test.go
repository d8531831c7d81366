package e2e

import (
	"bytes"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// administration is a runbook for etcdctl. A line that starts with "!" must fail, and "<" introduces standard input.
// ID is the member's ID.
const administration = `auth status
! auth enable
user add root --interactive=false <pw
! user add root:again
user add bob:b:c
user add a:b --new-user-password=secret
user add cert --no-password
role add app
user grant-role bob app
! user grant-role bob nosuch
role grant-permission app readwrite app/ --prefix
role grant-permission --from-key app READ x
role grant-permission app write c d
role grant-permission app read motd
role grant-permission app read "" --prefix
! role grant-permission app write z a
! role grant-permission app write a --prefix --from-key
role grant app read abbreviated
role get app
role get app -w json
role revoke-permission app "" --prefix
role revoke-permission app x --from-key
role revoke-permission app c d
role revoke-permission app motd
! role revoke-permission app app/
auth enable
! user list
--user root:pw auth status
--user root:pw user list
--user root:pw role list
--user root role list <pw
! --user root role list <wrong
--user root user add eve:e <pw
--user root:pw --insecure-transport=true --keepalive-time 10s --keepalive-timeout=1m --debug=false user list
! --user root:pw --max-recv-bytes 1 user list
--user root:pw user get cert
--user root:pw user get bob -w json
--user root:pw user get root --detail
--user root:pw user passwd bob --interactive=false <new
! --user bob:b:c user get bob
--user bob --password new user get bob --detail
--user a:b --password secret user get a:b
! --user bob:new user add eve:e
! --user bob:new alarm disarm
! --user root:pw user delete root
--user root:pw move-leader ID
--user root:pw compact 1
--user root:pw auth disable
user revoke-role bob app
! user revoke-role bob app
role delete app
user del bob
user list
alarm list
alarm disarm
alarm list
compaction --physical 2
! compaction 2
! compaction 99`

// The same runbook gives the same output with etcdctl and with holdfast, each against a cluster of its own.
func TestAdministrationMatchesEtcdctl(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	want, got := administer(t, etcdctlBinary), administer(t, serverBinary)
	for i, line := range strings.Split(administration, "\n") {
		if want[i] = strings.ReplaceAll(want[i], "\x00", `\x00`); got[i] != want[i] { // holdfast escapes control characters
			t.Errorf("%s: holdfast printed %q, want %q", line, got[i], want[i])
		}
	}
}

// clusterSpecific matches IDs, and the blanks that protobuf's text format adds at random.
var clusterSpecific = regexp.MustCompile(`[0-9a-f]{12,} *`)

// administer returns the standard output of each line of the runbook, on a member with a NOSPACE alarm.
func administer(t *testing.T, program string) (outputs []string) {
	endpoint := startKeepingAlarms(t, serverBinary, 1, "--bcrypt-cost=4", "--quota-backend-bytes=100000").Endpoints()[0]
	c := connect(t, endpoint)
	id := must(c.Put(patient(t), "k", "v"))(t).Header.MemberId
	if _, err := c.Put(patient(t), "large", strings.Repeat("x", 200_000)); err == nil {
		t.Fatal("a put above the quota succeeded, want the NOSPACE alarm")
	}
	for line := range strings.SplitSeq(strings.ReplaceAll(administration, " ID", fmt.Sprintf(" %x", id)), "\n") {
		command, input, _ := strings.Cut(line, " <")
		command, fails := strings.CutPrefix(command, "! ")
		cmd := exec.CommandContext(patient(t), program, append([]string{"--endpoints", endpoint}, words(command)...)...)
		var stderr bytes.Buffer
		cmd.Env, cmd.Stdin, cmd.Stderr = toolEnv, strings.NewReader(input+"\n"), &stderr
		out, err := cmd.Output()
		if (err != nil) != fails {
			t.Errorf("%s %s: got the error %v, want a failure: %t\n%s", program, command, err, fails, &stderr)
		}
		outputs = append(outputs, clusterSpecific.ReplaceAllString(strings.TrimPrefix(string(out), "Password: \n"), "ID ")) // without etcdctl's prompt
	}
	return outputs
}
