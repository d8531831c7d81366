package recovery

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
)

// surveyedHost has two peers. The first has started a cluster with this member, and responds only to some surveys. The
// second is empty, and always responds.
type surveyedHost struct {
	fakeHost
	responds func(survey int) bool
	surveys  int
	now      time.Duration
}

func (h *surveyedHost) Now() time.Duration          { return h.now }
func (h *surveyedHost) Sleep(d time.Duration) error { h.now += d; return nil }
func (*surveyedHost) Warn(string, ...any)           {}
func (*surveyedHost) Explain(string)                {}

func (h *surveyedHost) Survey([]string) []Response {
	empty := Response{Roster: Roster{Cluster: 7}}
	if h.surveys++; !h.responds(h.surveys) {
		h.now += SurveyTimeout
		return []Response{{Err: context.DeadlineExceeded}, empty}
	}
	own := ListedMember{ID: 2, PeerURLs: []string{"http://b:1"}, ClientURLs: []string{"http://b:2"}}
	return []Response{{Roster: Roster{Cluster: 7, Members: []ListedMember{own}}}, empty}
}

func TestFoundingBesideRunningCluster(t *testing.T) {
	for name, c := range map[string]struct {
		responds func(survey int) bool
		want     error
	}{
		"the peer never responds":      {func(int) bool { return false }, nil},
		"the peer is switched off":     {func(survey int) bool { return survey < 5 }, nil},
		"the peer keeps running":       {func(int) bool { return true }, errBootstrapped},
		"one survey times out":         {func(survey int) bool { return survey != 5 }, errBootstrapped},
		"every other survey times out": {func(survey int) bool { return survey%2 == 1 }, errBootstrapped},
	} {
		set := Settings{URLs: []string{"http://b:1"}, Others: []string{"http://a:1", "http://c:1"}}
		s := newStarter(&surveyedHost{responds: c.responds}, set, replica.Config{Cluster: 7, Member: 2})
		if err := s.bootstrap(); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}
