package recovery

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/disktest"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/transport"
)

// founderConfig returns the configuration of member 1 in a new cluster of n members. The cluster ID depends on n.
func founderConfig(fs disk.FS, n raft.NodeID) replica.Config {
	cfg := repairConfig(fs, 1)
	cfg.Cluster, cfg.Initial = 0xc0+uint64(n), raft.Configuration{}
	for id := raft.NodeID(1); id <= n; id++ {
		cfg.Initial.Members = append(cfg.Initial.Members, raft.Member{ID: id, Voter: true, Address: "http://n" + id.String()})
	}
	return cfg
}

// dialedHost is dialed by one peer from a given time on. A start that still waits after a minute is canceled.
type dialedHost struct {
	*repairHost
	now, from time.Duration
	caller    transport.Hello
	listed    string // the name under which the caller lists this member's URL
}

func (h *dialedHost) Survey([]string) []Response {
	own := ListedMember{ID: uint64(h.caller.To), Name: h.listed, PeerURLs: []string{"http://n1"}}
	return []Response{{Roster: Roster{Cluster: h.caller.Cluster, Members: []ListedMember{own}}}}
}

func (h *dialedHost) Now() time.Duration { return h.now }

func (h *dialedHost) Sleep(d time.Duration) error {
	if h.now += d; h.now > time.Minute {
		return errStillWaiting
	}
	return nil
}

func (h *dialedHost) Callers() []transport.Hello {
	if h.now < h.from {
		return nil
	}
	return []transport.Hello{h.caller}
}

func TestSoleFounderListensForItsCluster(t *testing.T) {
	withData := raft.EntryID{Index: 9}
	for name, c := range map[string]struct {
		from   time.Duration
		caller transport.Hello
		listed string
		founds bool
	}{
		"a peer at the end of its pause": {time.Second, transport.Hello{Cluster: 0xc1, To: 1, Durable: withData}, "", false},
		"a peer of a restored cluster":   {0, transport.Hello{Cluster: 0xff, To: 1, Durable: withData}, "", false},
		"a peer that lists the name":     {0, transport.Hello{Cluster: 0xff, To: 7, Durable: withData}, "n1", false},
		"a peer that lists only the URL": {0, transport.Hello{Cluster: 0xff, To: 7, Durable: withData}, "n7", true},
		"a founder with a longer list":   {0, transport.Hello{Cluster: 0xc2, To: 1}, "n1", true},
		"no peer":                        {time.Hour, transport.Hello{}, "", true},
	} {
		t.Run(name, func(t *testing.T) {
			fs, set := disk.NewMem(), Settings{Name: "n1", URLs: []string{"http://n1"}, MayHavePeers: true}
			c.caller.URLs = "http://n2"
			host := &dialedHost{repairHost: newRepairHost(t, nil), from: c.from, caller: c.caller, listed: c.listed}
			_, err := Start(host, set, founderConfig(fs, 1))
			if c.founds {
				if err != nil || host.now > time.Second {
					t.Fatalf("after %v: %v", host.now, err)
				}
				return
			}
			if !errors.Is(err, errStillWaiting) {
				t.Fatalf("the start returned %v, want it to wait for a quorum", err)
			}
			alone := &dialedHost{repairHost: host.repairHost, from: time.Hour}
			if _, err := Start(alone, set, founderConfig(fs, 1)); !errors.Is(err, errStillWaiting) {
				t.Fatalf("a restart without the peer returned %v", err)
			}
		})
	}
}

// startFounder starts and stops member 1 as the server does, and returns the cluster ID of its WAL.
func startFounder(t *testing.T, cfg replica.Config) (uint64, error) {
	t.Helper()
	logDir := cfg.LogDir
	if logDir == "" {
		logDir = cfg.Dir
	}
	if _, err := Prepare(cfg.FS, cfg.Dir, logDir); err != nil {
		return 0, err
	}
	if _, err := DropUnfounded(cfg.FS, cfg.Dir, logDir, cfg.Cluster); err != nil {
		return 0, err
	}
	started, err := Start(newRepairHost(t, nil), Settings{URLs: []string{"http://n1"}}, cfg)
	if err != nil {
		return 0, err
	}
	opened := started.Replica.Recovered()
	record := startNote{Incarnation: opened.Incarnation, Boot: opened.Boot}
	return started.Config.Cluster, errors.Join(SaveNote(cfg.FS, cfg.Dir+"/"+folderRecord, record), started.Replica.Close())
}

func TestShorterListSurvivesEveryCrash(t *testing.T) {
	for _, logDir := range []string{"", "/wal"} {
		start := func(fs disk.FS, founders raft.NodeID) (uint64, error) {
			cfg := founderConfig(fs, founders)
			cfg.LogDir = logDir
			return startFounder(t, cfg)
		}
		waiting := disk.NewMem()
		if _, err := start(waiting, 3); err != nil {
			t.Fatal(err)
		}
		for k, done := 1, false; !done; k++ {
			fs := waiting.Clone()
			fs.SetInjector(disk.StopAt(k))
			_, err := start(fs, 2)
			done = err == nil
			fs = fs.Crash(rand.New(rand.NewPCG(1, uint64(k))), disk.CrashOptions{})
			if cluster, err := start(fs, 2); err != nil || cluster != 0xc2 {
				t.Fatalf("WAL directory %q, crash at operation %d: cluster %x, %v", logDir, k, cluster, err)
			}
		}
	}
}

func TestDiskWithAnEntryIgnoresAnotherList(t *testing.T) {
	intact := committed(foundedLog(7))
	uncommitted := storedMember{log: boundLog(7, raft.Lineage{})[:1], hard: raft.HardState{Term: 1}}
	for name, own := range map[string]storedMember{"committed entries": intact, "one uncommitted entry": uncommitted} {
		if dropped, err := DropUnfounded(own.store(t, 1), "/data", "/data", 0xc2); dropped || err != nil {
			t.Errorf("%s: dropped %t, %v", name, dropped, err)
		}
	}
}

// A file that can't be read may hold data, or belong to the cluster that the flags describe.
func TestReadErrorDropsNoData(t *testing.T) {
	waiting := disk.NewMem()
	if _, err := startFounder(t, founderConfig(waiting, 3)); err != nil {
		t.Fatal(err)
	}
	disktest.FailEach(t, waiting, func(fs disk.FS) (any, error) { return DropUnfounded(fs, "/data", "/data", 0xc3) })

	withSnapshot := waiting.Clone()
	writeFiles(t, withSnapshot, "/data/snap", "old", snapshot.FileName(someSnapshot))
	disktest.FailEach(t, withSnapshot, func(fs disk.FS) (any, error) { return DropUnfounded(fs, "/data", "/data", 0xc2) })
}

// The first entry may name this disk, so the disk must outlive a restart.
func TestWaitingFounderKeepsItsDisk(t *testing.T) {
	fs := disk.NewMem()
	if _, err := startFounder(t, founderConfig(fs, 3)); err != nil {
		t.Fatal(err)
	}
	if dropped, err := DropUnfounded(fs, "/data", "/data", 0xc3); dropped || err != nil {
		t.Errorf("dropped %t, %v", dropped, err)
	}
}

// --wal-dir names the WAL of a cluster that was never founded, while the data directory has the only copy of the data.
func TestUnfoundedWALSparesTheDataDirectory(t *testing.T) {
	fs := committed(foundedLog(7)).store(t, 1)
	cfg := founderConfig(fs, 3)
	cfg.Dir = "/unfounded"
	if _, err := startFounder(t, cfg); err != nil {
		t.Fatal(err)
	}
	if dropped, err := DropUnfounded(fs, "/data", "/unfounded", 0xc2); dropped || err != nil {
		t.Errorf("dropped %t, %v", dropped, err)
	}
}

// The member's only start preceded its peers, so neither its flags nor its start note list a peer.
func TestFirstMemberWithoutWALListensForItsCluster(t *testing.T) {
	fs := disk.NewMem()
	cfg := founderConfig(fs, 1)
	cfg.Dir, cfg.LogDir = "/volume", "/data"
	if _, err := startFounder(t, cfg); err != nil {
		t.Fatal(err)
	}
	wipeWAL(fs)
	caller := transport.Hello{Cluster: 0xc1, To: 1, URLs: "http://n2", Durable: raft.EntryID{Index: 9}}
	host := &dialedHost{repairHost: newRepairHost(t, nil), caller: caller}
	if _, err := Start(host, Settings{URLs: []string{"http://n1"}, MayHavePeers: true}, cfg); !errors.Is(err, errStillWaiting) {
		t.Fatalf("the start returned %v, want it to wait for a quorum", err)
	}
}

// The other founders wait for a member whose data was set aside, so that member must not wait for their quorum.
func TestFounderTakesPartAfterItsDataIsSetAside(t *testing.T) {
	founder := func(founders raft.NodeID) disk.FS {
		fs := disk.NewMem()
		if _, err := startFounder(t, founderConfig(fs, founders)); err != nil {
			t.Fatal(err)
		}
		return fs
	}
	overtaken := founder(1)
	if err := SaveNote(overtaken, "/data/"+supersededFile, superseded{Peers: []string{"http://n2"}}); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		fs   disk.FS
		want error
	}{
		"started alone":             {founder(1), nil},
		"alone, but superseded":     {overtaken, errStillWaiting},
		"awaits the other founders": {founder(3), nil},
		"has shared data":           {committed(foundedLog(7)).store(t, 1), errStillWaiting},
	} {
		_, err := SetAside(c.fs, "/data")
		if err = errors.Join(err, unbindFolderRecord(c.fs, "/data")); err != nil { // as holdfast recover does
			t.Fatal(err)
		}
		host := &dialedHost{repairHost: newRepairHost(t, nil), from: time.Hour}
		set := Settings{URLs: []string{"http://n1"}, Others: []string{"http://n2", "http://n3"}}
		if _, err := Start(host, set, founderConfig(c.fs, 3)); !errors.Is(err, c.want) {
			t.Errorf("%s: the start returned %v, want %v", name, err, c.want)
		}
	}
}

// The disk is a copy from the time when its member was the only voter.
func TestSoleVoterAsksListedPeers(t *testing.T) {
	log, grown := aloneAndGrown()
	other := boundConfig(8, raft.Lineage{ID: 7, Index: 1})
	other.Members = other.Members[:1]
	earlierDisk := slices.Clone(log).add(configEntry(1, other), 6)
	for name, c := range map[string]struct {
		own, peer testLog
		want      error
	}{
		"a peer with later commits":       {log, grown, errStillWaiting},
		"a peer of another lineage":       {log, foundedLog(8), nil},
		"a rejoined disk that catches up": {earlierDisk, grown, nil},
	} {
		fs := startedOnce(t, committed(c.own).store(t, 1))
		if _, err := startOnVolumes(newRepairHost(t, []storedMember{committed(c.peer)}), fs, "http://n2"); !errors.Is(err, c.want) {
			t.Errorf("%s: the start returned %v, want %v", name, err, c.want)
		}
	}
}

// aloneAndGrown returns the log of a sole voter, and the log of its cluster after two members were added.
func aloneAndGrown() (alone, grown testLog) {
	config := boundConfig(7, raft.Lineage{ID: 7, Index: 1})
	config.Members = config.Members[:1]
	alone = testLog{}.add(configEntry(1, config), 5)
	return alone, slices.Clone(alone).add(configEntry(1, boundConfig(7, config.Lineage)), 10)
}

// loadingHost simulates a slow replica.Open: the time passes in the survey that follows that call.
type loadingHost struct {
	*dialedHost
	loading time.Duration
}

func (h *loadingHost) Survey(urls []string) []Response {
	h.now, h.loading = h.now+h.loading, 0
	return h.repairHost.Survey(urls)
}

// The settings list no peer, so only a caller can show that the disk is a copy from before the cluster grew.
func TestSoleVoterListensForItsCluster(t *testing.T) {
	alone, _ := aloneAndGrown()
	later := raft.EntryID{Term: 1, Index: 99}
	for name, c := range map[string]struct {
		from, loading time.Duration
		caller        History
		defaultURL    bool
		want          error
		took          time.Duration
	}{
		"a peer at the end of its pause": {from: time.Second, caller: History{Lineage: 7, Commit: later}, want: errStillWaiting},
		"a peer of another lineage":      {caller: History{Lineage: 8, Commit: later}, took: time.Second},
		"a lagging learner":              {caller: History{Lineage: 7, Commit: raft.EntryID{Term: 1, Index: 2}}, took: time.Second},
		"a short load":                   {from: time.Hour, loading: 300 * time.Millisecond, took: time.Second},
		"a long load":                    {from: time.Hour, loading: 3 * time.Second, took: 3 * time.Second},
		"the default peer URL":           {from: time.Hour, defaultURL: true},
	} {
		t.Run(name, func(t *testing.T) {
			fs, set := committed(alone).store(t, 1), Settings{URLs: []string{"http://n1"}, MayHavePeers: !c.defaultURL}
			caller := transport.Hello{To: 1, URLs: "http://n2", History: c.caller.Encode()}
			host := &loadingHost{&dialedHost{repairHost: newRepairHost(t, nil), from: c.from, caller: caller}, c.loading}
			_, err := Start(host, set, repairConfig(fs, 1))
			if !errors.Is(err, c.want) || err == nil && host.now != c.took {
				t.Fatalf("the start returned %v after %v, want %v", err, host.now, c.want)
			}
			if c.want == nil {
				return
			}
			nobody := &dialedHost{repairHost: host.repairHost, from: time.Hour}
			if _, err := Start(nobody, set, repairConfig(fs, 1)); !errors.Is(err, replica.ErrStateLost) {
				t.Fatalf("a restart without the peer returned %v", err)
			}
		})
	}
}
