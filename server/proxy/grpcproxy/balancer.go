package grpcproxy

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/balancer/endpointsharding"
	"google.golang.org/grpc/balancer/pickfirst"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/serviceconfig"

	"github.com/holdfast-db/holdfast/server/proxy/steering"
)

// balancerName is the name of gRPC's round robin, restricted to the healthiest members. gRPC's own health checking is
// no substitute: it uses no member if none is healthy, doesn't notice a stopped process, and moves no stream.
const balancerName = "holdfast_healthy_round_robin"

func init() { balancer.Register(balancerBuilder{}) }

// balancerConfig connects a balancer with its proxy.
type balancerConfig struct {
	serviceconfig.LoadBalancingConfig
	monitor *steering.Monitor
	conn    *grpc.ClientConn // set before the first connection is opened
}

// dialing holds the configuration of each client that is being created, by ID. gRPC configures a balancer only with
// JSON, which can't carry a pointer.
var (
	dialing    sync.Map
	lastDialID atomic.Uint64
)

// dialOptions returns the options that select the balancer. They are valid until the caller calls done.
func (c *balancerConfig) dialOptions() (options []grpc.DialOption, done func()) {
	id := lastDialID.Add(1)
	dialing.Store(id, c)
	return []grpc.DialOption{
		grpc.WithDisableServiceConfig(), // etcd's resolver selects round_robin
		grpc.WithDefaultServiceConfig(fmt.Sprintf(`{"loadBalancingConfig": [{%q: {"ID": %d}}]}`, balancerName, id)),
	}, func() { dialing.Delete(id) }
}

type balancerBuilder struct{}

func (balancerBuilder) Name() string { return balancerName }

func (balancerBuilder) ParseConfig(text json.RawMessage) (serviceconfig.LoadBalancingConfig, error) {
	var parsed struct{ ID uint64 }
	if err := json.Unmarshal(text, &parsed); err != nil {
		return nil, err
	}
	config, ok := dialing.Load(parsed.ID)
	if !ok {
		return nil, fmt.Errorf("%s: unknown ID %d", balancerName, parsed.ID)
	}
	return config.(*balancerConfig), nil
}

func (balancerBuilder) Build(cc balancer.ClientConn, options balancer.BuildOptions) balancer.Balancer {
	b := &healthBalancer{ClientConn: cc}
	b.ctx, b.cancel = context.WithCancel(context.Background())
	b.Balancer = endpointsharding.NewBalancer(b, options, balancer.Get(pickfirst.Name).Build, endpointsharding.Options{})
	return b
}

// healthBalancer sits between gRPC and the balancer that keeps a connection to each endpoint. It checks the health of
// the connected members, and replaces the picker.
type healthBalancer struct {
	balancer.Balancer
	balancer.ClientConn
	ctx    context.Context // of the health checks
	cancel context.CancelFunc

	mu        sync.Mutex
	config    *balancerConfig
	connected map[string]connectedMember // by address
}

// connectedMember is a member to which the proxy has a connection.
type connectedMember struct {
	address string
	picker  balancer.Picker
	health  *steering.Member
	stop    context.CancelFunc // ends the health checks
}

func (b *healthBalancer) UpdateClientConnState(state balancer.ClientConnState) error {
	b.mu.Lock()
	b.config = state.BalancerConfig.(*balancerConfig)
	b.mu.Unlock()
	return b.Balancer.UpdateClientConnState(balancer.ClientConnState{ResolverState: state.ResolverState})
}

func (b *healthBalancer) Close() {
	b.cancel()
	b.Balancer.Close()
}

// UpdateState receives the states of the connections. Without a connection, the original picker waits or reports the
// reason.
func (b *healthBalancer) UpdateState(state balancer.State) {
	b.mu.Lock()
	defer b.mu.Unlock()
	before := b.connected
	b.connected = map[string]connectedMember{}
	picker := &healthPicker{}
	for _, child := range endpointsharding.ChildStatesFromPicker(state.Picker) {
		if child.State.ConnectivityState != connectivity.Ready {
			continue
		}
		address := child.Endpoint.Addresses[0].Addr
		m, known := before[address]
		if !known {
			m = b.follow(address)
		}
		delete(before, address)
		m.picker = child.State.Picker
		b.connected[address] = m
		picker.members = append(picker.members, m)
	}
	for _, gone := range before {
		gone.stop()
	}
	if len(picker.members) > 0 {
		picker.turn.Store(rand.Uint32())
		state.Picker = picker
	}
	b.ClientConn.UpdateState(state)
}

// follow starts the health checks of a new connection.
func (b *healthBalancer) follow(address string) connectedMember {
	ctx, stop := context.WithCancel(b.ctx)
	health := b.config.monitor.Add(address)
	r := &readiness{conn: b.config.conn, address: address}
	go health.Run(ctx, r.check, r)
	go r.followEvictions(ctx, health)
	return connectedMember{address: address, health: health, stop: stop}
}

// healthPicker chooses a member for each call.
type healthPicker struct {
	members []connectedMember // at least one
	turn    atomic.Uint32
}

// addressKey is the context key of the address that a health check must reach.
type addressKey struct{}

func (p *healthPicker) Pick(info balancer.PickInfo) (balancer.PickResult, error) {
	if address, ok := info.Ctx.Value(addressKey{}).(string); ok {
		return p.pickAddress(info, address)
	}
	m := p.next()
	result, err := m.picker.Pick(info)
	if call, ok := info.Ctx.Value(memberCallKey{}).(*memberCall); ok && err == nil {
		release := call.bind(m.health, info.FullMethodName)
		result.Done = func(balancer.DoneInfo) { release() } // pickfirst sets no Done
	}
	return result, err
}

// pickAddress makes a check wait for the next picker if this picker lacks the member: a member's checks begin before
// gRPC has the picker that lists the member, and end when the connection closes.
func (p *healthPicker) pickAddress(info balancer.PickInfo, address string) (balancer.PickResult, error) {
	for _, m := range p.members {
		if m.address == address {
			return m.picker.Pick(info)
		}
	}
	return balancer.PickResult{}, balancer.ErrNoSubConnAvailable
}

// next returns the members with the best rank in turn.
func (p *healthPicker) next() *connectedMember {
	best := make([]*connectedMember, 0, 8)
	bestRank := steering.Failing
	for i := range p.members {
		m := &p.members[i]
		rank := m.health.Rank()
		if rank < bestRank {
			best, bestRank = best[:0], rank
		}
		if rank == bestRank {
			best = append(best, m)
		}
	}
	return best[p.turn.Add(1)%uint32(len(best))]
}
