package differential

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// ttlSlack is by how many seconds remaining TTLs may differ, on top of the longest step: the servers get each request
// one after the other.
const ttlSlack = 2

// same compares two outcomes of one step, field by field, without the fields that differ between any two clusters.
// Remaining TTLs may differ by so many seconds.
func same(s Step, a, b outcome, slack int64) bool {
	if a.text != b.text {
		return false
	}
	if a.err != nil || b.err != nil {
		return a.err != nil && b.err != nil && sameStatus(a.err, b.err)
	}
	if a.message == nil || b.message == nil {
		return a.message == nil && b.message == nil
	}
	clearClusterSpecific(s, a.message)
	clearClusterSpecific(s, b.message)
	allowTTLSlack(a.message, b.message, slack)
	return proto.Equal(a.message, b.message)
}

func sameStatus(a, b error) bool {
	one, two := status.Convert(a), status.Convert(b)
	if timedOut(one.Code()) { // the client or the server may end the request first
		return timedOut(two.Code())
	}
	return one.Code() == two.Code() && one.Message() == two.Message()
}

// timedOut reports whether a request ended because of its deadline.
func timedOut(c codes.Code) bool { return c == codes.DeadlineExceeded || c == codes.Canceled }

// clearClusterSpecific clears the parts of a reply that depend on the cluster, on chance, or on the size of files.
func clearClusterSpecific(s Step, m proto.Message) {
	clearHeaders(m.ProtoReflect())
	switch r := m.(type) {
	case *pb.StatusResponse:
		clearStatus(r)
	case interface{ GetMembers() []*pb.Member }: // five types of reply
		clearMembers(r.GetMembers())
		if add, ok := m.(*pb.MemberAddResponse); ok {
			clearMembers([]*pb.Member{add.Member})
		}
	case *healthpb.HealthListResponse: // etcd lists no named service (docs/reference/differences.md)
		maps.DeleteFunc(r.Statuses, func(name string, _ *healthpb.HealthCheckResponse) bool { return name != "" })
	case *pb.HashResponse: // of a file
		r.Hash = min(r.Hash, 1)
	case *pb.AuthenticateResponse:
		r.Token = ""
	case *pb.AlarmResponse:
		for _, a := range r.Alarms {
			a.MemberID = isSet(a.MemberID)
		}
	case *pb.LeaseGrantResponse:
		if _, request := requestOf(s); request.(*pb.LeaseGrantRequest).ID == 0 {
			r.ID = min(max(r.ID, 0), 1) // the server draws a positive one
		}
	case *pb.LeaseTimeToLiveResponse:
		slices.SortFunc(r.Keys, bytes.Compare) // etcd returns them in the order of a Go map
	case *pb.LeaseLeasesResponse:
		// etcd orders them by remaining TTL, which may differ between two clusters.
		slices.SortFunc(r.Leases, func(a, b *pb.LeaseStatus) int { return cmp.Compare(a.ID, b.ID) })
	}
}

// clearMembers sorts members by name, since they come in the order of their ids, and replaces addresses by their
// number.
func clearMembers(members []*pb.Member) {
	for _, m := range members {
		m.ID = isSet(m.ID)
		m.PeerURLs = []string{fmt.Sprint(len(m.PeerURLs))}
		m.ClientURLs = []string{fmt.Sprint(len(m.ClientURLs))}
	}
	slices.SortFunc(members, func(a, b *pb.Member) int { return cmp.Compare(a.Name, b.Name) })
}

// clearHeaders clears ids and terms in the headers of a reply and of the replies nested in it. It also clears the lease
// of keys without a value: etcd 3.7 leaves it out where its index alone answers keys_only.
func clearHeaders(m protoreflect.Message) {
	switch m := m.Interface().(type) {
	case *pb.ResponseHeader:
		m.ClusterId, m.MemberId, m.RaftTerm = isSet(m.ClusterId), isSet(m.MemberId), isSet(m.RaftTerm)
		return
	case *pb.RangeResponse:
		for _, kv := range m.Kvs {
			if len(kv.Value) == 0 {
				kv.Lease = 0
			}
		}
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Message() == nil || f.IsMap():
		case f.IsList():
			for i := range v.List().Len() {
				clearHeaders(v.List().Get(i).Message())
			}
		default:
			clearHeaders(v.Message())
		}
		return true
	})
}

var memberID = regexp.MustCompile(`memberID:\d+`)

func clearStatus(r *pb.StatusResponse) {
	r.Leader, r.RaftIndex, r.RaftTerm = isSet(r.Leader), isSet(r.RaftIndex), isSet(r.RaftTerm)
	r.RaftAppliedIndex = isSet(r.RaftAppliedIndex)
	r.DbSize, r.DbSizeInUse = min(r.DbSize, 1), min(r.DbSizeInUse, 1)
	for i, e := range r.Errors {
		// Protobuf's text form varies its spaces from build to build.
		r.Errors[i] = strings.Join(strings.Fields(memberID.ReplaceAllString(e, "memberID:1")), " ")
	}
	slices.Sort(r.Errors)
}

// isSet returns 0 for 0 and 1 for any other number.
func isSet(v uint64) uint64 { return min(v, 1) }

// allowTTLSlack makes two remaining TTLs equal if they differ within the slack.
func allowTTLSlack(a, b proto.Message, slack int64) {
	one, ok := a.(*pb.LeaseTimeToLiveResponse)
	if !ok {
		return
	}
	two := b.(*pb.LeaseTimeToLiveResponse)
	if d := one.TTL - two.TTL; one.TTL >= 0 && two.TTL >= 0 && two.TTL <= two.GrantedTTL && -slack <= d && d <= slack {
		two.TTL = one.TTL
	}
}
