package guarantees

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/api/historypb"
	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
)

// source says whose state decides a call's data or its caller's permission.
type source int

const (
	// none means that the call has no replicated data, or needs no permission.
	none source = iota
	// quorum means that the state includes every change that was acknowledged before the call.
	quorum
	// member means that the member's own state decides. A quorum still confirms the denial of a permission.
	member
	// memberAlone means that the member's own state also decides the denial of a permission.
	memberAlone
)

// row is the guarantee of one kind of call.
type row struct {
	method           string
	variant          string // the requests that the row covers, in the manual's words; "" for all requests
	data, permission source
	probe
}

// probe is a call that tests a row.
type probe struct {
	request proto.Message
	// read returns the part of an encoded response that scene.change changes. It is nil, or returns served, if no
	// part changes.
	read func(response []byte) string
	// onlyBy is set if the call would spoil the scene by taking effect. It lists the former users that must be denied.
	onlyBy []string
}

func table(s *scene) []row {
	var (
		get       = &pb.RangeRequest{Key: key}
		getStale  = &pb.RangeRequest{Key: key, Serializable: true}
		isOld     = []*pb.Compare{{Key: key, Target: pb.Compare_VALUE, TargetUnion: &pb.Compare_Value{Value: oldValue}}}
		touch     = &pb.PutRequest{Key: key, IgnoreValue: true, PrevKv: true}
		write     = []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: touch}}}
		nested    = []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: &pb.TxnRequest{}}}}
		watch     = &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: key}}}
		deposed   = &v3electionpb.LeaderKey{Name: []byte(election), Key: candidate, Rev: 1}
		peerURLs  = []string{s.peerURL}
		kvService = pb.KV_ServiceDesc.ServiceName
		missing   = []byte("missing")
	)
	return []row{
		{pb.KV_Range_FullMethodName, "", quorum, quorum, reads(get, values)},
		{pb.KV_Range_FullMethodName, "if serializable", member, member, reads(getStale, values)},
		{pb.KV_RangeStream_FullMethodName, "", quorum, quorum, reads(get, streamedValues)},
		{pb.KV_RangeStream_FullMethodName, "if serializable", member, member, reads(getStale, streamedValues)},
		{pb.KV_Put_FullMethodName, "", quorum, quorum, reads(touch, func(r *pb.PutResponse) any { return value(r.PrevKv) })},
		{pb.KV_DeleteRange_FullMethodName, "", quorum, quorum, reads(&pb.DeleteRangeRequest{Key: missing}, age[*pb.DeleteRangeResponse](s))},
		{pb.KV_Txn_FullMethodName, "with a write", quorum, quorum, reads(&pb.TxnRequest{Compare: isOld, Success: write}, succeeded)},
		{pb.KV_Txn_FullMethodName, "with a linearizable read", quorum, quorum, reads(&pb.TxnRequest{Compare: isOld, Success: ranges(getStale, get)}, succeeded)},
		{pb.KV_Txn_FullMethodName, "with only comparisons", quorum, quorum, reads(&pb.TxnRequest{Compare: isOld}, succeeded)},
		{pb.KV_Txn_FullMethodName, "with a nested transaction", quorum, quorum, reads(&pb.TxnRequest{Compare: isOld, Success: nested}, succeeded)},
		{pb.KV_Txn_FullMethodName, "if serializable", member, member, reads(&pb.TxnRequest{Compare: isOld, Success: ranges(getStale)}, succeeded)},
		{pb.KV_Txn_FullMethodName, "if empty", member, member, reads(&pb.TxnRequest{}, age[*pb.TxnResponse](s))},
		{pb.KV_Compact_FullMethodName, "", quorum, quorum, sends(&pb.CompactionRequest{Revision: compacted})},

		{pb.Watch_Watch_FullMethodName, "", member, member, reads(watch, s.watchStart)},

		{pb.Lease_LeaseGrant_FullMethodName, "", quorum, quorum, sends(&pb.LeaseGrantRequest{ID: keptLease, TTL: hour})},
		{pb.Lease_LeaseRevoke_FullMethodName, "", quorum, quorum, destroys(&pb.LeaseRevokeRequest{ID: keptLease}, deleted, rekeyed, demoted)},
		{pb.Lease_LeaseRevoke_FullMethodName, "of a missing lease", quorum, quorum, sends(&pb.LeaseRevokeRequest{ID: missingID})},
		{pb.Lease_LeaseKeepAlive_FullMethodName, "", quorum, member,
			reads(&pb.LeaseKeepAliveRequest{ID: revokedLease}, func(r *pb.LeaseKeepAliveResponse) any { return r.TTL })},
		{pb.Lease_LeaseTimeToLive_FullMethodName, "without the keys", quorum, quorum,
			reads(&pb.LeaseTimeToLiveRequest{ID: revokedLease}, func(r *pb.LeaseTimeToLiveResponse) any { return r.GrantedTTL })},
		{pb.Lease_LeaseTimeToLive_FullMethodName, "with the keys", quorum, quorum,
			reads(&pb.LeaseTimeToLiveRequest{ID: keptLease, Keys: true}, func(r *pb.LeaseTimeToLiveResponse) any { return len(r.Keys) })},
		{pb.Lease_LeaseTimeToLive_FullMethodName, "of a missing lease", quorum, quorum, sends(&pb.LeaseTimeToLiveRequest{ID: missingID, Keys: true})},
		{pb.Lease_LeaseLeases_FullMethodName, "", quorum, quorum, reads(&pb.LeaseLeasesRequest{}, func(r *pb.LeaseLeasesResponse) any { return len(r.Leases) })},

		{pb.Cluster_MemberAdd_FullMethodName, "", quorum, quorum, sends(&pb.MemberAddRequest{PeerURLs: peerURLs})},
		{pb.Cluster_MemberRemove_FullMethodName, "", quorum, quorum, sends(&pb.MemberRemoveRequest{ID: missingID})},
		{pb.Cluster_MemberUpdate_FullMethodName, "", quorum, quorum, sends(&pb.MemberUpdateRequest{ID: missingID, PeerURLs: peerURLs})},
		{pb.Cluster_MemberPromote_FullMethodName, "", quorum, quorum, sends(&pb.MemberPromoteRequest{ID: missingID})},
		{pb.Cluster_MemberList_FullMethodName, "with `linearizable`", quorum, quorum, reads(&pb.MemberListRequest{Linearizable: true}, members)},
		{pb.Cluster_MemberList_FullMethodName, "without `linearizable`", member, member, reads(&pb.MemberListRequest{}, members)},

		{pb.Maintenance_Alarm_FullMethodName, "to list the alarms", quorum, quorum, sends(&pb.AlarmRequest{})},
		{pb.Maintenance_Alarm_FullMethodName, "to raise an alarm", quorum, quorum, destroys(noSpace(pb.AlarmRequest_ACTIVATE), deleted, rekeyed, demoted)},
		{pb.Maintenance_Alarm_FullMethodName, "to disarm an alarm", quorum, quorum, sends(noSpace(pb.AlarmRequest_DEACTIVATE))},
		{pb.Maintenance_Status_FullMethodName, "", member, member, reads(&pb.StatusRequest{}, age[*pb.StatusResponse](s))},
		{pb.Maintenance_Defragment_FullMethodName, "", none, member, sends(&pb.DefragmentRequest{})},
		{pb.Maintenance_Hash_FullMethodName, "", member, member, reads(&pb.HashRequest{}, age[*pb.HashResponse](s))},
		{pb.Maintenance_HashKV_FullMethodName, "", member, member, reads(&pb.HashKVRequest{}, age[*pb.HashKVResponse](s))},
		{pb.Maintenance_Snapshot_FullMethodName, "", member, member,
			reads(&pb.SnapshotRequest{}, func(r *pb.SnapshotResponse) any { return bytes.Contains(r.Blob, newValue) })},
		// A follower refuses at once. The tests of server/api cover a leader whose state lags.
		{pb.Maintenance_MoveLeader_FullMethodName, "at a follower", member, member, sends(&pb.MoveLeaderRequest{TargetID: missingID})},
		{pb.Maintenance_Downgrade_FullMethodName, "to cancel", quorum, quorum, sends(&pb.DowngradeRequest{Action: pb.DowngradeRequest_CANCEL})},
		{pb.Maintenance_Downgrade_FullMethodName, "to validate or enable", none, member, sends(&pb.DowngradeRequest{Version: "3.6"})},

		{pb.Auth_AuthEnable_FullMethodName, "", quorum, quorum, sends(&pb.AuthEnableRequest{})},
		{pb.Auth_AuthDisable_FullMethodName, "", quorum, quorum, destroys(&pb.AuthDisableRequest{}, deleted, rekeyed, demoted)},
		{pb.Auth_AuthStatus_FullMethodName, "", quorum, quorum, reads(&pb.AuthStatusRequest{}, func(r *pb.AuthStatusResponse) any { return r.AuthRevision })},
		{pb.Auth_Authenticate_FullMethodName, "", quorum, none,
			reads(&pb.AuthenticateRequest{Name: rekeyed, Password: password}, func(r *pb.AuthenticateResponse) any { return r.Token != "" })},
		{pb.Auth_UserAdd_FullMethodName, "", quorum, quorum, sends(&pb.AuthUserAddRequest{Name: root, Password: password})},
		{pb.Auth_UserGet_FullMethodName, "", quorum, quorum, reads(&pb.AuthUserGetRequest{Name: demoted}, func(r *pb.AuthUserGetResponse) any { return r.Roles })},
		{pb.Auth_UserList_FullMethodName, "", quorum, quorum, reads(&pb.AuthUserListRequest{}, func(r *pb.AuthUserListResponse) any { return r.Users })},
		{pb.Auth_UserDelete_FullMethodName, "", quorum, quorum, sends(&pb.AuthUserDeleteRequest{Name: "missing"})},
		{pb.Auth_UserChangePassword_FullMethodName, "", quorum, quorum, sends(&pb.AuthUserChangePasswordRequest{Name: "missing", Password: password})},
		{pb.Auth_UserGrantRole_FullMethodName, "", quorum, quorum, sends(&pb.AuthUserGrantRoleRequest{User: "missing", Role: root})},
		{pb.Auth_UserRevokeRole_FullMethodName, "", quorum, quorum, sends(&pb.AuthUserRevokeRoleRequest{Name: "missing", Role: root})},
		{pb.Auth_RoleAdd_FullMethodName, "", quorum, quorum, sends(&pb.AuthRoleAddRequest{Name: root})},
		{pb.Auth_RoleGet_FullMethodName, "", quorum, quorum, reads(&pb.AuthRoleGetRequest{Role: newRole}, func(r *pb.AuthRoleGetResponse) any { return len(r.Perm) })},
		{pb.Auth_RoleList_FullMethodName, "", quorum, quorum, reads(&pb.AuthRoleListRequest{}, func(r *pb.AuthRoleListResponse) any { return r.Roles })},
		{pb.Auth_RoleDelete_FullMethodName, "", quorum, quorum, sends(&pb.AuthRoleDeleteRequest{Role: "missing"})},
		{pb.Auth_RoleGrantPermission_FullMethodName, "", quorum, quorum, sends(&pb.AuthRoleGrantPermissionRequest{Name: "missing", Perm: &authpb.Permission{Key: key}})},
		{pb.Auth_RoleRevokePermission_FullMethodName, "", quorum, quorum, sends(&pb.AuthRoleRevokePermissionRequest{Role: "missing", Key: key})},

		{v3lockpb.Lock_Lock_FullMethodName, "", quorum, quorum, sends(&v3lockpb.LockRequest{Lease: lockLease})},
		{v3lockpb.Lock_Unlock_FullMethodName, "", quorum, quorum, reads(&v3lockpb.UnlockRequest{Key: missing}, age[*v3lockpb.UnlockResponse](s))},
		{v3electionpb.Election_Campaign_FullMethodName, "", quorum, quorum, sends(&v3electionpb.CampaignRequest{Lease: lockLease})},
		{v3electionpb.Election_Proclaim_FullMethodName, "", quorum, quorum, sends(&v3electionpb.ProclaimRequest{Leader: deposed})},
		{v3electionpb.Election_Resign_FullMethodName, "", quorum, quorum, reads(&v3electionpb.ResignRequest{Leader: deposed}, age[*v3electionpb.ResignResponse](s))},
		{v3electionpb.Election_Leader_FullMethodName, "", quorum, quorum, reads(&v3electionpb.LeaderRequest{Name: deposed.Name}, leader)},
		{v3electionpb.Election_Observe_FullMethodName, "", quorum, quorum, reads(&v3electionpb.LeaderRequest{Name: deposed.Name}, leader)},

		{historypb.History_Changes_FullMethodName, "", quorum, quorum,
			reads(&historypb.ChangesRequest{Key: key, Limit: 1}, func(r *historypb.ChangesResponse) any { return value(r.Changes[0].Kv) })},
		{historypb.History_Attributions_FullMethodName, "", quorum, quorum,
			reads(&historypb.AttributionsRequest{Keys: [][]byte{key}}, age[*historypb.AttributionsResponse](s))},
		{historypb.History_RevisionAt_FullMethodName, "", quorum, quorum, reads(&historypb.RevisionAtRequest{Key: key}, age[*historypb.RevisionAtResponse](s))},

		{api.RaiseFormatMethod, "", quorum, quorum, sends(wrapperspb.UInt32(1))},
		{feed.FullMethod, "", quorum, quorum, reads(wrapperspb.Bytes(feed.AppendFixed(nil, &feed.Request{})), s.feedEnd)},
		{diagnosis.MembersMethod, "", member, memberAlone, sends(asJSON(struct{}{}))},
		{diagnosis.TopMethod, "", member, memberAlone, sends(asJSON(diagnosis.TopRequest{Interval: 100 * time.Millisecond, By: "user", Limit: 1}))},
		{diagnosis.UsageMethod, "", member, memberAlone, sends(asJSON(diagnosis.UsageRequest{Separator: []byte("/"), Depth: 1, Limit: 1}))},

		{healthpb.Health_Check_FullMethodName, "of the process", none, none, sends(&healthpb.HealthCheckRequest{})},
		{healthpb.Health_Check_FullMethodName, "of a service", quorum, none, reads(&healthpb.HealthCheckRequest{Service: kvService}, serving)},
		{healthpb.Health_List_FullMethodName, "", quorum, none,
			reads(&healthpb.HealthListRequest{}, func(r *healthpb.HealthListResponse) any { return serving(r.Statuses[kvService]) })},
		// A watch of a service repeats Check every second.
		{healthpb.Health_Watch_FullMethodName, "of the process", none, none, sends(&healthpb.HealthCheckRequest{})},
	}
}

func sends(request proto.Message) probe { return probe{request: request} }

func destroys(request proto.Message, by ...string) probe { return probe{request: request, onlyBy: by} }

func reads[Response proto.Message](request proto.Message, part func(Response) any) probe {
	return probe{request: request, read: func(encoded []byte) string {
		var zero Response
		response := zero.ProtoReflect().New().Interface().(Response)
		if err := proto.Unmarshal(encoded, response); err != nil {
			panic(err)
		}
		return fmt.Sprint(part(response))
	}}
}

func ranges(requests ...*pb.RangeRequest) (ops []*pb.RequestOp) {
	for _, r := range requests {
		ops = append(ops, &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r}})
	}
	return ops
}

func noSpace(action pb.AlarmRequest_AlarmAction) proto.Message {
	return &pb.AlarmRequest{Action: action, MemberID: missingID, Alarm: pb.AlarmType_NOSPACE}
}

func asJSON(request any) proto.Message {
	encoded, err := json.Marshal(request)
	if err != nil {
		panic(err)
	}
	return wrapperspb.Bytes(encoded)
}

func value(kv *mvccpb.KeyValue) string             { return string(kv.GetValue()) }
func values(r *pb.RangeResponse) any               { return value(r.Kvs[0]) }
func streamedValues(r *pb.RangeStreamResponse) any { return values(r.RangeResponse) }
func succeeded(r *pb.TxnResponse) any              { return r.Succeeded }
func members(r *pb.MemberListResponse) any         { return len(r.Members) }
func leader(r *v3electionpb.LeaderResponse) any    { return value(r.Kv) }

// serving reads a health status. NOT_SERVING takes the place of a timeout.
func serving(r *healthpb.HealthCheckResponse) any {
	if r.Status == healthpb.HealthCheckResponse_SERVING {
		return served
	}
	return unanswered
}

// age reads the revision in a response's header.
func age[Response interface{ GetHeader() *pb.ResponseHeader }](s *scene) func(Response) any {
	return func(r Response) any { return s.age(r.GetHeader().Revision) }
}

func (s *scene) watchStart(r *pb.WatchResponse) any {
	if r.Canceled {
		return r.CancelReason
	}
	return s.age(r.Header.Revision)
}

func (s *scene) feedEnd(r *wrapperspb.BytesValue) any {
	response, err := feed.DecodeResponse(r.Value)
	if err != nil {
		panic(err)
	}
	return s.age(response.End.Revision)
}
