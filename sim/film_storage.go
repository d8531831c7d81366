package sim

import (
	"reflect"
)

// storageFilm holds the data of the explorer's storage views: disks, MVCC stores and the clients' history. Only the run
// of a scenario has one.
type storageFilm struct {
	Disks  []*diskLook  `json:"disks"`
	Stores []*storeLook `json:"stores"`
	// Batches and Sectors are shared by the looks, which refer to them by index. Sector 0 is zeros.
	Batches []filmedBatch  `json:"batches"`
	Sectors []filmedSector `json:"sectors"`

	Operations []filmedOperation `json:"operations"`
	Verdicts   []filmedVerdict   `json:"verdicts"`
	Watches    []filmedWatch     `json:"watches"`
}

// lookSpan is the member and the period that a look describes.
type lookSpan struct {
	Node uint8 `json:"node"`
	At   int64 `json:"at"`
	// Until is the time of the first later change that the film lacks; 0: there is none.
	Until int64 `json:"until,omitempty"`
}

// Each look at a disk decodes the member's whole WAL, so their number is bounded. Every change is filmed for the first
// denseLooksMax looks, and for as many during the last statements, where the explorer's user is at work. Otherwise, and
// in runs with background clients, the storage is filmed only where the scenario shows a text or performs an action.
const (
	denseLooksMax  = 200
	lastStatements = 3
	actionLooksMax = 600
)

// storageCamera makes a storageFilm; nil does nothing.
type storageCamera struct {
	storageFilm
	w       *World
	members []*filmedMember // by id-1
	// looks counts all looks at disks; early, those before the last statements.
	looks, early int
	sectors      map[string]int
	judged       *judgement
	// wasDense and ops are as of the last event after which all members were looked at.
	wasDense bool
	ops      int
}

// filmedMember is the camera's last reading of one member's disk and store.
type filmedMember struct {
	disk         *diskLook
	diskVersion  diskVersion
	store        *storeLook
	storeVersion storeVersion
	places       map[walPlace]*filmedPlace
}

func newStorageCamera(w *World) *storageCamera {
	return &storageCamera{w: w, sectors: map[string]int{}, storageFilm: storageFilm{Sectors: []filmedSector{{}}}}
}

// eventEnded records changes to the storage. An event within one member can't change other members or the client
// history.
func (c *camera) eventEnded(kind EventKind, node uint8) {
	if c.storage == nil || !c.rolls() {
		return
	}
	s := c.storage
	dense, own := s.dense(), kind == eventTick || kind == eventActor || kind == eventOutput || kind == eventFrame
	switch {
	case !own || node == 0 || int(node) > len(s.members) || dense != s.wasDense || c.w.load == nil || len(c.w.load.ops) != s.ops:
		s.look(dense)
		s.wasDense = dense
		if c.w.load != nil {
			s.ops = len(c.w.load.ops)
		}
	case kind == eventActor:
		s.lookAt(c.w.nodes[node-1], dense)
	}
}

// dense reports whether every change is filmed now.
func (c *storageCamera) dense() bool {
	w := c.w
	if w.phase < PhaseChaos || len(w.scenario.unplayed) > lastStatements {
		c.early = c.looks
		return w.plan.Load.Clients == 0 && c.looks < denseLooksMax
	}
	return w.plan.Load.Clients == 0 && c.looks-c.early < denseLooksMax
}

// noted records the storage at the notes where the explorer may pause.
func (c *storageCamera) noted(n *Note) {
	if c == nil {
		return
	}
	switch n.Kind {
	case noteView:
		for _, m := range c.members {
			m.diskVersion = diskVersion{} // the counters may start again
		}
		c.look(true)
	case NoteTell, NoteQuestion, NoteAction:
		c.look(n.Kind != NoteAction || c.looks < actionLooksMax)
	}
}

// look films the changes since the last look. Without take, it only notes that the last looks are outdated.
func (c *storageCamera) look(take bool) {
	for i, n := range c.w.nodes {
		if i == len(c.members) {
			c.members = append(c.members, &filmedMember{places: map[walPlace]*filmedPlace{}})
		}
		c.lookAt(n, take)
	}
	c.lookAtHistory()
}

func (c *storageCamera) lookAt(n *Node, take bool) {
	m, span := c.members[n.id-1], lookSpan{Node: uint8(n.id), At: c.w.now}
	switch version := n.diskVersion(); {
	case version == m.diskVersion:
	case take:
		c.looks++
		m.diskVersion = version
		m.disk = addLook(&c.Disks, m.disk, c.diskLook(n, m), span)
	case m.disk != nil:
		m.disk.outdate(c.w.now)
	}
	switch version := n.storeVersion(); {
	case version == m.storeVersion:
	case take:
		m.storeVersion = version
		m.store = addLook(&c.Stores, m.store, n.storeLook(), span)
	case m.store != nil:
		m.store.outdate(c.w.now)
	}
}

func (s *lookSpan) outdate(now int64) {
	if s.Until == 0 {
		s.Until = now
	}
}

func (s *lookSpan) span() *lookSpan { return s }

// addLook appends a look unless it equals the member's last look, and returns the current look.
func addLook[T any, L interface {
	*T
	span() *lookSpan
}](list *[]L, last, next L, span lookSpan) L {
	if last != nil && last.span().Until == 0 {
		*next.span() = *last.span()
		if reflect.DeepEqual(last, next) {
			return last
		}
	}
	*next.span() = span
	*list = append(*list, next)
	return next
}

// finish adds the clients' operations and watches.
func (c *storageCamera) finish() *storageFilm {
	if c == nil {
		return nil
	}
	c.addOperations()
	c.addWatches()
	return &c.storageFilm
}
