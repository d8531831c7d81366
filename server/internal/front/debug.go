package front

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"runtime"
	"strconv"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/etcdhttp"
	"github.com/holdfast-db/holdfast/server/internal/machine"
	"github.com/holdfast-db/holdfast/server/internal/profiling"
)

// handleDebug serves etcd's debugging pages: variables always, profiles with
// --enable-pprof, and both profiles and request traces at log level debug.
func (f *Front) handleDebug(mux *http.ServeMux) {
	mux.HandleFunc("/debug/vars", f.serveVars)
	if f.set.LogLevel == "debug" {
		handleTraces(mux)
	}
	if f.servesProfiles() {
		profiling.Handle(mux)
	}
}

func (f *Front) servesProfiles() bool { return f.set.LogLevel == "debug" || f.set.EnablePprof }

// commandLine returns the arguments only if the profiles show them too. The page needs no login, and a program that
// embeds a member can have secrets under any flag.
func (f *Front) commandLine() []string {
	if f.servesProfiles() {
		return profiling.WithoutSecrets(os.Args)
	}
	return os.Args[:min(len(os.Args), 1)]
}

// serveVars serves the variables that etcd publishes. It does not use package expvar, whose variables are global,
// because one process can run several members.
func (f *Front) serveVars(w http.ResponseWriter, r *http.Request) {
	if !etcdhttp.AllowGet(w, r) {
		return
	}
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	_, limit := machine.Descriptors()
	body, err := json.MarshalIndent(struct {
		Command     []string         `json:"cmdline"`
		Descriptors uint64           `json:"file_descriptor_limit"`
		Memory      runtime.MemStats `json:"memstats"`
		Raft        raftVars         `json:"raft.status"`
	}{f.commandLine(), limit, memory, newRaftVars(f.member.Status().Raft)}, "", "")
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	fmt.Fprintf(w, "%s\n", body)
}

// raftVars is the Raft status in etcd's JSON format.
type raftVars struct {
	ID         string                  `json:"id"`
	Term       uint64                  `json:"term"`
	Vote       string                  `json:"vote"`
	Commit     uint64                  `json:"commit"`
	Leader     string                  `json:"lead"`
	State      string                  `json:"raftState"`
	Applied    uint64                  `json:"applied"`
	Progress   map[string]raftProgress `json:"progress"`
	Transferee string                  `json:"leadtransferee"`
}

type raftProgress struct {
	Match uint64 `json:"match"`
	Next  uint64 `json:"next"`
	State string `json:"state"`
}

// raftStates are etcd's names of the roles.
var raftStates = map[raft.Role]string{
	raft.Follower: "StateFollower", raft.PreCandidate: "StatePreCandidate",
	raft.Candidate: "StateCandidate", raft.Leader: "StateLeader",
}

func newRaftVars(st raft.Status) raftVars {
	id := func(n raft.NodeID) string { return strconv.FormatUint(uint64(n), 16) }
	v := raftVars{
		ID: id(st.ID), Term: uint64(st.Term), Vote: id(st.Vote), Commit: uint64(st.Commit), Leader: id(st.Leader),
		State: raftStates[st.Role], Applied: uint64(st.Applied), Progress: map[string]raftProgress{}, Transferee: id(st.Transferee),
	}
	for _, p := range st.Progress {
		v.Progress[id(p.ID)] = raftProgress{uint64(p.Match), uint64(p.Next), p.State.String()}
	}
	return v
}
