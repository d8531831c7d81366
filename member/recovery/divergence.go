package recovery

import (
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/replica"
)

// A member whose state hash differs from the majority's rejoins the cluster, and receives the majority's state.
// If the machine has faulty memory, the new state soon diverges too. The member would then rejoin endlessly,
// serving wrong results and receiving a full snapshot each time. The delay before a rejoin therefore grows with
// each divergence, and eventually the member stops rejoining.

// divergenceFile is the file in the data directory that counts how many times in a row this member's state has
// diverged from the majority's. The file is removed once the member has run for [DivergenceResetAfter].
const divergenceFile = "wrong-state.json"

// divergenceNote is the content of divergenceFile.
type divergenceNote struct {
	Times int `json:"times"` // the number of rejoins caused by a divergence
}

// rejoinPauses holds the delay before the first rejoin after a divergence, before the second, and so on. When
// the list is exhausted, the member no longer rejoins automatically.
var rejoinPauses = []time.Duration{0, time.Minute, 10 * time.Minute, time.Hour}

// DivergenceResetAfter is how long a member must run without its state diverging from the majority's before its
// earlier divergences are forgotten.
const DivergenceResetAfter = 24 * time.Hour

// delayAfterDivergence delays the rejoin of a member whose state has diverged from the majority's, and does nothing
// for any other start error. The delay grows with each consecutive divergence (rejoinPauses). After too many
// divergences, the call blocks until the start is canceled.
func (s *starter) delayAfterDivergence(why error) error {
	if !errors.Is(why, replica.ErrDiverged) {
		return nil
	}
	past, err := s.loadDivergences()
	if err != nil {
		return err
	}
	pauses := rejoinPauses
	if s.set.RejoinPauses != nil {
		pauses = s.set.RejoinPauses
	}
	problem := fmt.Sprintf("this member's state was found to differ from that of a majority %d times in a row", past.Times+1)
	if past.Times >= len(pauses) {
		text := fmt.Sprintf("%s, so automatic rejoin has stopped: replace the machine (holdfast member replace %s). "+
			"If the machine has been repaired, remove the file named in this member's log output and restart the member",
			problem, s.set.Name)
		s.host.Error("automatic rejoin stopped after repeated state divergence", "reason", text, "file", s.divergencePath())
		return s.waitForOperator(reason.Condition{Code: reason.StateDiverged, Text: text})
	}
	if pauses[past.Times] == 0 {
		return nil
	}
	text := fmt.Sprintf("%s; rejoining in %v. Test the machine's memory", problem, pauses[past.Times])
	s.host.Report(reason.Condition{Code: reason.StateDiverged, Text: text})
	s.host.Warn("this member's state diverged again; delaying the rejoin", "reason", text, "times-left", len(pauses)-past.Times)
	return s.host.Sleep(pauses[past.Times])
}

// countDivergence increments the count in divergenceFile if this member is rejoining because its state diverged from
// the majority's. It is called with the start error, after the cluster has readmitted the member.
func (s *starter) countDivergence(why error) error {
	if !errors.Is(why, replica.ErrDiverged) {
		return nil
	}
	past, err := s.loadDivergences()
	if err != nil {
		return err
	}
	past.Times++
	return SaveNote(s.fs, s.divergencePath(), past)
}

func (s *starter) divergencePath() string { return path.Join(s.cfg.Dir, divergenceFile) }

// loadDivergences reads divergenceFile. A damaged file is treated as a count of zero, because no data depends
// on the count.
func (s *starter) loadDivergences() (past divergenceNote, err error) {
	if _, err = LoadNote(s.fs, s.divergencePath(), &past); errors.Is(err, ErrDamagedNote) {
		return divergenceNote{}, nil
	}
	return past, err
}

// ResetDivergenceCount forgets how often this member's state has diverged from the majority's, so that the next
// divergence counts as the first. The driver calls it once the member has run for [DivergenceResetAfter].
func ResetDivergenceCount(fs disk.FS, dir string) error {
	return DropNote(fs, path.Join(dir, divergenceFile))
}
