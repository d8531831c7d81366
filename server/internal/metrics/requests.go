package metrics

import (
	"context"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-db/holdfast/member/state"
)

// requestNames maps names of replicated requests to etcd's, where the two differ.
var requestNames = map[string]string{
	"Compact": "Compaction", "MemberAttributes": "ClusterMemberAttrSet", "Login": "Authenticate",
}

// requestTimer has the histograms of replicated requests, looked up once for
// each kind.
type requestTimer struct {
	vec   *prometheus.HistogramVec
	kinds sync.Map // reflect.Type → *[2]prometheus.Observer, failure and success
}

func (t *requestTimer) observe(body state.Body, ok bool, took time.Duration) {
	kind := reflect.TypeOf(body)
	found, known := t.kinds.Load(kind)
	if !known {
		name := strings.TrimSuffix(kind.Elem().Name(), "Request")
		if etcds, other := requestNames[name]; other {
			name = etcds
		}
		var pair [2]prometheus.Observer
		for i := range pair {
			pair[i] = t.vec.WithLabelValues(name, strconv.FormatBool(i == 1))
		}
		found, _ = t.kinds.LoadOrStore(kind, &pair)
	}
	i := 0
	if ok {
		i = 1
	}
	found.(*[2]prometheus.Observer)[i].Observe(took.Seconds())
}

// Proposed counts a replicated request.
func (m *Metrics) Proposed(body state.Body, res *state.Result, err error, took time.Duration) {
	ok := err == nil && res.Err == nil
	m.requestTimes.observe(body, ok, took)
	if !ok {
		return
	}
	if _, own := body.(*state.MemberAttributesRequest); !own { // a start publishes the attributes, and waits for an election
		m.RecentCommits.Add(took)
	}
	switch r := body.(type) {
	case *state.LeaseGrantRequest:
		m.leasesGranted.Inc()
		m.times.leaseTTL.Observe(float64(r.TTL))
	case *state.LeaseRevokeRequest:
		m.leasesRevoked.Inc()
	}
}

// clientVersions counts requests by the version that clients send. Clients can
// send anything, so only texts that look like versions get a label, and not many.
type clientVersions struct {
	vec   *prometheus.CounterVec
	known sync.Map // type and version → prometheus.Counter
	count int
	mu    sync.Mutex
}

// clientVersionsMax bounds the number of versions with a label of their own.
const clientVersionsMax = 50

var versionLike = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[0-9]{1,3}\.[0-9]{1,3}(\.[0-9]{1,3})?$`) })

func (c *clientVersions) counter(ctx context.Context, kind string) prometheus.Counter {
	version := "unknown"
	if v := metadata.ValueFromIncomingContext(ctx, rpctypes.MetadataClientAPIVersionKey); len(v) > 0 {
		version = v[0]
	}
	if counter, ok := c.known.Load([2]string{kind, version}); ok {
		return counter.(prometheus.Counter)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if version != "unknown" && (c.count >= clientVersionsMax || !versionLike().MatchString(version)) {
		version = "unknown"
	}
	counter := c.vec.WithLabelValues(kind, version)
	if _, known := c.known.LoadOrStore([2]string{kind, version}, counter); !known {
		c.count++
	}
	return counter
}

// Ranged records how long a range took, by its success.
func (m *Metrics) Ranged(ok bool, took time.Duration) {
	which := 0
	if ok {
		which = 1
	}
	m.rangeTimes[which].Observe(took.Seconds())
}
