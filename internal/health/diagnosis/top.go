package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// TopRequest asks a member to observe its clients for an interval.
type TopRequest struct {
	Interval time.Duration `json:"interval_ns"`
	By       string        `json:"by"`   // see Identity.Group
	Sort     string        `json:"sort"` // a column of clients, or "" for the largest shares of all columns
	// Totals ranks clients by Client.Total instead of Client.PerSecond.
	Totals bool `json:"totals"`
	Limit  int  `json:"limit"` // of each list
}

// Bounds of TopRequest.Interval.
const (
	intervalMin = 100 * time.Millisecond
	intervalMax = 10 * time.Minute
)

// Validate returns an error if a field is out of range.
func (q *TopRequest) Validate() error {
	switch {
	case q.Interval < intervalMin || q.Interval > intervalMax:
		return fmt.Errorf("the interval is %v: use %v to %v", q.Interval, intervalMin, intervalMax)
	case !slices.Contains(groupings, q.By):
		return fmt.Errorf("clients can't be grouped by %q: use one of %q", q.By, groupings)
	case q.Sort != "" && !slices.Contains(columnNames[:], q.Sort):
		return fmt.Errorf("clients can't be sorted by %q: use one of %q", q.Sort, columnNames)
	}
	return validateLimit(q.Limit)
}

// Top is the activity at one member, or at several members.
type Top struct {
	Clients []Client `json:"clients"`
	// MoreClients is the number of rows beyond the limit.
	MoreClients int       `json:"more_clients"`
	Keys        []BusyKey `json:"estimated_keys"`
	// Slow and Failed are the latest such requests, newest first. They may be older than the interval.
	Slow   []Request `json:"slow"`
	Failed []Request `json:"failed"`
	// Notices has a line for each member that is near its connection limit.
	Notices []string `json:"notices,omitempty"`
}

// Others stands for the hosts or users that a member has no room to tell apart.
const Others = "(others)"

// Identity names a client. A field is empty if it is unknown, or isn't part of the grouping.
type Identity struct {
	Host    string `json:"host"`
	Port    string `json:"port,omitempty"` // empty once the connection has closed
	User    string `json:"user"`
	Library string `json:"library"` // the user agent
}

var groupings = []string{"client", "connection", "user", "host"}

// Group returns the fields by which a grouping tells clients apart.
func (id Identity) Group(by string) Identity {
	switch by {
	case "user":
		return Identity{User: id.User}
	case "host":
		return Identity{Host: id.Host}
	case "client":
		id.Port = ""
	}
	return id
}

// Counts are sums over requests. Each renewal, and each request on a watch stream, counts as a request.
type Counts struct {
	Requests float64 `json:"requests"`
	Errors   float64 `json:"errors"`
	BytesIn  float64 `json:"bytes_in"`
	BytesOut float64 `json:"bytes_out"`
	// Work is the nominal cost of writes, plus the measured time of reads and password checks.
	Work float64 `json:"estimated_work_seconds"`
	// Wait is the sum of Times.Queue.
	Wait     float64 `json:"wait_seconds"`
	Connects float64 `json:"connects"`
	Granted  float64 `json:"leases_granted"`
	Renewed  float64 `json:"leases_renewed"`
}

// Add adds a multiple of other to c.
func (c *Counts) Add(other *Counts, factor float64) {
	c.Requests += factor * other.Requests
	c.Errors += factor * other.Errors
	c.BytesIn += factor * other.BytesIn
	c.BytesOut += factor * other.BytesOut
	c.Work += factor * other.Work
	c.Wait += factor * other.Wait
	c.Connects += factor * other.Connects
	c.Granted += factor * other.Granted
	c.Renewed += factor * other.Renewed
}

// Client is the activity of a group of connections.
type Client struct {
	Identity
	PerSecond Counts `json:"per_second"` // during the interval
	Total     Counts `json:"total"`      // since the member started
	// Method is that of a recent request.
	Method string `json:"recent_method"`

	Connections int64 `json:"connections"` // that are open
	Watchers    int64 `json:"watchers"`
	// Lag is the most revisions by which a watch stream's unsent responses are behind the member.
	Lag int64 `json:"watch_lag_revisions"`
	// Watched is the key of the latest watch on the stream with the most watchers.
	Watched *Key `json:"watched,omitempty"`
}

// Add adds other to the group c.
func (c *Client) Add(other *Client) {
	if other.Watchers > c.Watchers {
		c.Watched = other.Watched
	}
	if c.Method == "" || other.PerSecond.Requests > c.PerSecond.Requests {
		c.Method = other.Method
	}
	c.PerSecond.Add(&other.PerSecond, 1)
	c.Total.Add(&other.Total, 1)
	c.Connections, c.Watchers, c.Lag = c.Connections+other.Connections, c.Watchers+other.Watchers, max(c.Lag, other.Lag)
}

var columnNames = [...]string{"requests", "errors", "in", "out", "work", "wait", "connections", "watchers", "lag", "leases", "renewals"}

// negligible has an amount for each column that says nothing about a client, even if no other client has more.
var negligible = columns{20, 2, 1e5, 1e5, 0.02, 0.1, 20, 100, 100, 100, 50}

type columns [len(columnNames)]float64

func (c *Client) columns(totals bool) columns {
	n := &c.PerSecond
	if totals {
		n = &c.Total
	}
	return columns{n.Requests, n.Errors, n.BytesIn, n.BytesOut, n.Work, n.Wait, max(float64(c.Connections), n.Connects),
		float64(c.Watchers), float64(c.Lag), c.Total.Granted, n.Renewed}
}

// RankClients groups, sorts and truncates t.Clients. By default, a client ranks by the sum of its shares of all columns, so
// that an idle client with most of the watchers stands beside the client with most of the requests.
func (t *Top) RankClients(q *TopRequest) {
	var groups []Client
	index := map[Identity]int{}
	sums := negligible
	for i := range t.Clients {
		c := &t.Clients[i]
		id := c.Group(q.By)
		if _, known := index[id]; !known {
			index[id], groups = len(groups), append(groups, Client{Identity: id})
		}
		groups[index[id]].Add(c)
		for column, value := range c.columns(q.Totals) {
			sums[column] += value
		}
	}
	score := func(c *Client) (shares float64) {
		for column, value := range c.columns(q.Totals) {
			if q.Sort == "" || q.Sort == columnNames[column] {
				shares += value / sums[column]
			}
		}
		return shares
	}
	slices.SortFunc(groups, func(a, b Client) int {
		return cmp.Or(cmp.Compare(score(&b), score(&a)), cmp.Compare(b.Total.Requests, a.Total.Requests))
	})
	t.Clients = append([]Client{}, groups[:min(len(groups), q.Limit)]...)
	t.MoreClients += len(groups) - len(t.Clients)
}

// WatchEvent is the method of a BusyKey that counts events. Each event counts as a request for each watcher that gets it.
const WatchEvent = "WatchEvent"

// BusyKey estimates the requests of one method for a key, or for the keys with a prefix.
type BusyKey struct {
	Key
	IsPrefix bool     `json:"is_prefix"`
	Method   string   `json:"method"`
	Requests float64  `json:"requests_per_second"`
	Bytes    float64  `json:"bytes_per_second"` // of requests and responses
	Work     float64  `json:"work_seconds_per_second"`
	Client   Identity `json:"recent_client"`
}

// Weight ranks keys. A request counts as much as 4 KiB, or as 20 µs of work.
func (k *BusyKey) Weight() float64 { return k.Requests + k.Bytes/4096 + k.Work/20e-6 }

// Add adds a multiple of other's figures to k.
func (k *BusyKey) Add(other *BusyKey, factor float64) {
	k.Requests, k.Bytes, k.Work = k.Requests+factor*other.Requests, k.Bytes+factor*other.Bytes, k.Work+factor*other.Work
}

// Times divides a request's duration into parts. docs/diagnosis.md defines the parts.
type Times struct {
	Queue    time.Duration `json:"queue_ns"`
	Quorum   time.Duration `json:"quorum_ns"`
	Disk     time.Duration `json:"disk_ns"`
	Apply    time.Duration `json:"apply_ns"`
	Response time.Duration `json:"response_ns"`
	Reader   time.Duration `json:"reader_ns"`
}

// Spent returns the time for which the cluster is responsible.
func (t Times) Spent() time.Duration { return t.Queue + t.Quorum + t.Disk + t.Apply + t.Response }

// Request is a slow or failed request.
type Request struct {
	Age    time.Duration `json:"age_ns"` // since the request ended
	Member string        `json:"member"`
	Client Identity      `json:"client"`
	Method string        `json:"method"`
	Key
	Error string `json:"error,omitempty"`
	Times
	// Count includes the earlier requests with the same client, method and error, which this request has replaced.
	Count int64 `json:"count"`
}
