package recovery

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/member/replica"
)

// fakeHost resolves the host names a and b, and has no peers.
type fakeHost struct{ Host }

func (*fakeHost) Info(string, ...any) {}

func (*fakeHost) SameURLs(a, b []string) (bool, error) {
	resolve := strings.NewReplacer("//a:", "//10.0.0.1:", "//b:", "//10.0.0.2:").Replace
	return slices.EqualFunc(a, b, func(x, y string) bool { return resolve(x) == resolve(y) }), nil
}

// --initial-cluster must list exactly the cluster's members, by name or by address.
func TestJoinComparesMemberLists(t *testing.T) {
	set := Settings{Name: "b", URLs: []string{"http://b:1"}, Listed: map[string][]string{"a": {"http://a:1"}, "b": {"http://10.0.0.2:1"}}}
	s := newStarter(&fakeHost{}, set, replica.Config{})
	own := ListedMember{ID: 2, PeerURLs: set.URLs}
	err := s.joinListed(7, []ListedMember{{ID: 1, PeerURLs: []string{"http://x:1"}}, own})
	if err == nil || !strings.Contains(err.Error(), "PeerURLs: no match found for existing member (1, [http://x:1])") {
		t.Errorf("unknown member: %v", err)
	}
	err = s.joinListed(7, []ListedMember{{ID: 1, PeerURLs: []string{"http://a:1"}, IsLearner: true}, own})
	if err == nil || !strings.Contains(err.Error(), "too many learner") {
		t.Errorf("learner: %v", err)
	}
	err = s.joinListed(7, []ListedMember{{ID: 1, PeerURLs: []string{"http://10.0.0.1:1"}}, own})
	if err != nil || s.cfg.Member != 2 || s.cfg.Cluster != 7 {
		t.Errorf("joins as %d of %d: %v", s.cfg.Member, s.cfg.Cluster, err)
	}
	own.ClientURLs = []string{"http://b:2"}
	for place := range 3 {
		members := slices.Insert([]ListedMember{{ID: 1}, {ID: 3}}, place, own)
		if err := s.joinListed(7, members); !errors.Is(err, errBootstrapped) {
			t.Errorf("a wiped member in row %d of a cluster that has grown since must rejoin: %v", place, err)
		}
	}
}

func TestRemovalIsAdvisedOnlyWithoutRejoin(t *testing.T) {
	for _, never := range []bool{false, true} {
		advice := newStarter(&fakeHost{}, Settings{NeverRejoin: never}, replica.Config{}).advise(errBootstrapped)
		if strings.Contains(advice, "member remove") != never {
			t.Errorf("NeverRejoin %t: %s", never, advice)
		}
	}
}

// unresolvingHost resolves no host name.
type unresolvingHost struct{ fakeHost }

func (*unresolvingHost) SameURLs(a, b []string) (bool, error) { return false, ErrUnresolved }

// A stopped member's name may not resolve, which must not keep another member from joining.
func TestJoinResolvesNoEqualURLs(t *testing.T) {
	set := Settings{Name: "b", URLs: []string{"http://b:1"}, Listed: map[string][]string{"a": {"http://a:1"}, "b": {"http://b:1"}}}
	s := newStarter(&unresolvingHost{}, set, replica.Config{})
	err := s.joinListed(7, []ListedMember{{ID: 1, PeerURLs: []string{"http://a:1"}}, {ID: 2, PeerURLs: set.URLs}})
	if err != nil || s.cfg.Member != 2 {
		t.Errorf("joins as %d: %v", s.cfg.Member, err)
	}
}
