package peerhttp

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// oneState is a Viewer over a fixed state.
type oneState struct{ *state.State }

func (oneState) JoinFailed(name, why string) {}

func (s oneState) View(context.Context, bool) (*state.View, error) { return s.State.View(), nil }

func (s oneState) StateHashes() replica.MemberHashes { return replica.MemberHashes{} }

func (s oneState) Status() api.Status        { return api.Status{} }
func (s oneState) Diverged() <-chan struct{} { return nil }
func (s oneState) OwnCapacity() int64        { return 0 }
func (s oneState) ChangeMember(context.Context, replica.MemberChange) (*state.Result, error) {
	return nil, replica.ErrMemberNotFound
}
func (s oneState) Copies(context.Context, wal.Wanted) ([]raft.Entry, error) {
	return nil, recovery.ErrNotListed
}
func (s oneState) NewestSnapshot() (*snapshot.Sender, error) { return nil, errNoSnapshot }

// A malformed response is an error, and etcd's error texts are converted to the corresponding errors.
func TestReadHash(t *testing.T) {
	for _, tt := range []struct {
		status int
		body   string
		want   error // nil accepts any error
		ok     bool
	}{
		{200, `{"header":{"revision":9},"hash":1,"compact_revision":-1,"hash_revision":8}`, nil, true},
		{400, "etcdserver: mvcc: required revision has been compacted\n", mvcc.ErrCompacted, false},
		{400, "etcdserver: mvcc: required revision is a future revision\n", mvcc.ErrFutureRevision, false},
		{412, "cluster ID mismatch\n", errClusterMismatch, false},
		{404, "404 page not found", nil, false},
		{200, `{"hash":"x"}`, nil, false},
		{200, strings.Repeat(" ", hashAnswerMax+1) + `{"hash":1}`, nil, false},
	} {
		w := httptest.NewRecorder()
		w.WriteHeader(tt.status)
		_, _ = w.WriteString(tt.body)
		answer, err := readHash(w.Result())
		if (err == nil) != tt.ok || tt.want != nil && err != tt.want {
			t.Errorf("%d %.60s: %v", tt.status, tt.body, err)
		}
		if tt.ok && (answer.Hash != 1 || answer.CompactRevision != -1 || answer.HashRevision != 8 || answer.Header.Revision != 9) {
			t.Errorf("%v", answer)
		}
	}
}

// Any response from a peer yields a hash or an error with a message.
func FuzzReadHash(f *testing.F) {
	f.Add(200, []byte(`{"header":{"revision":9},"hash":1,"compact_revision":-1,"hash_revision":8}`))
	f.Add(200, []byte(`{"hash":"x"}`))
	f.Add(200, []byte(`null`))
	f.Add(400, []byte("etcdserver: mvcc: required revision has been compacted\n"))
	f.Add(412, []byte("cluster ID mismatch\n"))
	f.Fuzz(func(t *testing.T, status int, body []byte) {
		if status < 200 || status > 999 {
			return
		}
		w := httptest.NewRecorder()
		w.WriteHeader(status)
		_, _ = w.Write(body)
		answer, err := readHash(w.Result())
		if err == nil && (answer == nil || status != http.StatusOK) || err != nil && err.Error() == "" {
			t.Fatalf("%d %q: %v, %v", status, body, answer, err)
		}
		_ = answer.GetHeader().GetRevision() // the caller's next access must not panic
	})
}

// Any request from a peer gets a hash or an error response with a message.
func FuzzHashKV(f *testing.F) {
	h := &handler{set: &settings.Settings{Cluster: 7}, member: oneState{state.New(state.Options{})}, log: slog.New(slog.DiscardHandler)}
	for _, body := range []string{`{"revision":0}`, `{"revision":1}`, `{"revision":-1}`, `{"revision":"1"}`, "null", "", `{"revision":1e99}`, "[]"} {
		f.Add("", body)
	}
	f.Add("1", "{}")
	f.Add("7", "{}")
	f.Fuzz(func(t *testing.T, cluster, body string) {
		r := httptest.NewRequest(http.MethodGet, hashKVPath, strings.NewReader(body))
		r.Header[clusterIDHeader] = []string{cluster}
		w := httptest.NewRecorder()
		h.serveHashKV(w, r)
		if w.Code != http.StatusOK && w.Code != http.StatusBadRequest && w.Code != http.StatusPreconditionFailed || w.Body.Len() == 0 {
			t.Fatalf("%d %q", w.Code, w.Body)
		}
		if w.Code == http.StatusOK {
			if answer, err := readHash(w.Result()); err != nil || answer.Hash == 0 {
				t.Fatalf("%v, %v", answer, err)
			}
		}
	})
}
