package status

import (
	"strings"

	"github.com/holdfast-db/holdfast/ctl/internal/advice"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// remedy returns the operator's next step for a member that reports why it isn't ready.
func remedy(text string) string { return advice.For(conditionOf(text).Code) }

// uncodedTexts maps the texts that carry no code: those of etcd, and the errors of RPCs. The first match counts.
var uncodedTexts = []struct {
	fragment string
	code     reason.Code
}{
	{"CORRUPT", reason.AlarmCorrupt},
	{"disk hangs", reason.DiskStalled},
	{"disk is full", reason.DiskFull},
	{"doesn't vote yet", reason.Joining},
	{"no leader", reason.NoLeader},
}

// conditionOf reads the text of a failed probe, or an error in a Status response.
func conditionOf(text string) reason.Condition {
	c := reason.Parse(text)
	for _, known := range uncodedTexts {
		if c.Code == "" && strings.Contains(text, known.fragment) {
			c.Code = known.code
		}
	}
	return c
}

var alarmEffects = map[reason.Code]string{
	reason.AlarmNoSpace:  ": the cluster refuses writes",
	reason.AlarmCorrupt:  ": the cluster refuses writes",
	reason.AlarmConflict: ", which committed different entries than the cluster did; holdfast alarm list shows the alarm as CORRUPT",
}

// alarmName returns "NOSPACE" for reason.AlarmNoSpace; alarmCode is the inverse.
func alarmName(code reason.Code) string {
	return cli.Visible(strings.ToUpper(strings.TrimPrefix(string(code), "alarm-")))
}

func alarmCode(name string) reason.Code { return reason.Code("alarm-" + strings.ToLower(name)) }
