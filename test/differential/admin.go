package differential

import (
	"bytes"
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/health/grpc_health_v1"
)

// AdminGenerator draws the requests of an operator (members, leadership, versions, alarms, hashes, snapshots), and
// requests that no server should accept, such as too large ones.
type AdminGenerator struct {
	*Generator
	port     int // of the added members
	urlsMade int // by freshURL
}

// freshURL returns an address that no member ever had and on which no server listens. etcd derives ids from addresses
// and the current second, so a member added again within that second would pass for the removed one.
func (g *AdminGenerator) freshURL() string {
	g.urlsMade++
	return fmt.Sprintf("http://127.1.%d.%d:%d", g.urlsMade/256, g.urlsMade%256, g.port)
}

// NewAdminGenerator returns a generator whose steps depend on the seed, and on etcd's responses. The servers try to
// reach added members at the port, which must have no listener.
func NewAdminGenerator(seed uint64, port int) *AdminGenerator {
	return &AdminGenerator{Generator: NewGenerator(seed), port: port}
}

// Next draws a step.
func (g *AdminGenerator) Next() Step {
	if g.alarm != pb.AlarmType_NONE && g.oneIn(4) {
		return g.byJSON(Call{"Alarm", &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: thisMember, Alarm: g.alarm}})
	}
	switch n := g.random.IntN(100); {
	case n < 38:
		return g.byJSON(g.member())
	case n < 40:
		return g.maybeJSON(Call{"Defragment", &pb.DefragmentRequest{}}, 3)
	case n < 46:
		return g.byJSON(Call{"MoveLeader", &pb.MoveLeaderRequest{TargetID: g.memberID()}})
	case n < 54:
		return g.byJSON(g.downgrade())
	case n < 58:
		return g.byJSON(Call{"Hash", &pb.HashRequest{}})
	case n < 61:
		return Snapshot{}
	case n < 64:
		return HealthWatch{pick(g.Generator, "", "none")}
	case n < 67:
		return Call{"List", &grpc_health_v1.HealthListRequest{}}
	case n < 70 && g.alarm == pb.AlarmType_NONE: // the two servers check alarms and sizes in different order
		return g.large()
	case n < 76:
		return g.body()
	case n < 79:
		return g.byJSON(g.raiseAlarm())
	case n < 84:
		return g.byJSON(Call{"Put", g.put()})
	case n < 90:
		return g.http()
	default:
		return g.byJSON(g.admin())
	}
}

func (g *AdminGenerator) memberID() uint64 {
	return pick[uint64](g.Generator, thisMember, learner, learner, noMember, 0)
}

// member draws membership changes that leave one voter. With a second one a quorum would need both, and no added member
// ever runs.
func (g *AdminGenerator) member() Step {
	switch g.random.IntN(10) {
	case 0, 1, 2:
		return Call{"MemberAdd", &pb.MemberAddRequest{IsLearner: true, PeerURLs: g.urls()}}
	case 3: // refused for a voter as for a learner
		return Call{"MemberAdd", &pb.MemberAddRequest{PeerURLs: [][]string{{ownURL}, {"127.0.0.1:1"}, {"ftp://127.0.0.1:1"}}[g.random.IntN(3)]}}
	case 4, 5:
		return Call{"MemberRemove", &pb.MemberRemoveRequest{ID: pick[uint64](g.Generator, learner, learner, learner, noMember, 0)}}
	case 6:
		p, q := g.freshURL(), g.freshURL()
		urls := [][]string{{p}, {p, q}, {ownURL}}[g.random.IntN(3)]
		return Call{"MemberUpdate", &pb.MemberUpdateRequest{ID: pick[uint64](g.Generator, learner, learner, noMember, 0), PeerURLs: urls}}
	case 7, 8:
		return Call{"MemberPromote", &pb.MemberPromoteRequest{ID: g.memberID()}}
	default:
		return Call{"MemberList", &pb.MemberListRequest{Linearizable: g.oneIn(2)}}
	}
}

func (g *AdminGenerator) urls() []string {
	p, q := g.freshURL(), g.freshURL()
	return [][]string{{p}, {p}, {p}, {q, p}, {ownURL}, {"127.0.0.1:1"},
		{"http://127.0.0.1"}, {"ftp://127.0.0.1:1"}, {"http://127.0.0.1:1/path"}, {}}[g.random.IntN(10)]
}

// downgrade leaves out the version before this one, to which etcd would downgrade.
func (g *AdminGenerator) downgrade() Step {
	return Call{"Downgrade", &pb.DowngradeRequest{
		Action:  pb.DowngradeRequest_DowngradeAction(g.random.IntN(3)),
		Version: pick(g.Generator, "", "x", "3", "3.5.0", "3.7.0", "3.8.0", "4.0.0", "2.3.1"),
	}}
}

// large draws requests around and beyond a limit: of the log, of gRPC, of operations in a transaction.
func (g *AdminGenerator) large() Step {
	switch g.random.IntN(4) {
	case 0:
		return Call{"Put", &pb.PutRequest{Key: []byte("large"), Value: make([]byte, 1600<<10)}}
	case 1:
		return Call{"Put", &pb.PutRequest{Key: []byte("large"), Value: make([]byte, 3<<20)}}
	default:
		r := &pb.TxnRequest{}
		for i := range 15 + g.random.IntN(4) {
			r.Success = append(r.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{
				RequestPut: &pb.PutRequest{Key: fmt.Appendf(nil, "t%02d", i), Value: bytes.Repeat([]byte{'x'}, 10)}}})
		}
		return Call{"Txn", r}
	}
}

// body draws a text for the gateway that is no valid request, or barely one. It avoids enum names and nonempty fields that
// etcd doesn't know: etcd drops them, whereas Holdfast understands or refuses them.
func (g *AdminGenerator) body() Step {
	path := pick(g.Generator, "/v3/kv/range", "/v3/kv/put", "/v3/kv/txn", "/v3/lease/grant", "/v3/maintenance/alarm", "/v3/none")
	texts := []string{"", "{", "[]", "null", `"x"`, `{"unknown":{}}`, "{}{}", " { } "}
	keys := []string{`{"key":1}`, `{"key":"%"}`, `{"key":"YQ==","key":"Yg=="}`}
	switch path {
	case "/v3/kv/range":
		texts = slices.Concat(texts, keys, []string{`{"limit":"x"}`, `{"sort_order":""}`})
	case "/v3/kv/put":
		texts = slices.Concat(texts, keys)
	case "/v3/lease/grant":
		texts = append(texts, `{"TTL":"1e3","ID":3}`, `{"TTL":1.5}`, `{"ID":"99999999999999999999"}`)
	}
	return Body{path, pick(g.Generator, texts...)}
}
