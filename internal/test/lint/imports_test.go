package lint

import (
	"slices"
	"strings"
	"testing"
)

// rule says what a package may import directly, of ours and of others outside the standard library. An entry that
// ends in /... stands for the package and all below it.
type rule struct {
	may []string
	why string
}

const (
	grpc       = "google.golang.org/grpc/..."
	etcdAPI    = "go.etcd.io/etcd/api/v3/..."
	etcdClient = "go.etcd.io/etcd/client/v3/..."
	protobuf   = "google.golang.org/protobuf/..."
	prometheus = "github.com/prometheus/..."
	zap        = "go.uber.org/zap/..." // the client library logs with it and must be told not to
	cobra      = "github.com/spf13/..."
	xxhash     = "github.com/cespare/xxhash/v2"
	compress   = "github.com/klauspost/compress/..."
	btree      = "github.com/google/btree"
	porcupine  = "github.com/anishathalye/porcupine"
	jwt        = "github.com/golang-jwt/jwt/v5"
	bcrypt     = "golang.org/x/crypto/bcrypt"
	httpAPI    = "google.golang.org/genproto/googleapis/api/annotations"
	xsys       = "golang.org/x/sys/..."
	xterm      = "golang.org/x/term"
	yaml       = "sigs.k8s.io/yaml"
	lumberjack = "gopkg.in/natefinch/lumberjack.v2"
	grpcweb    = "github.com/grpc-ecosystem/grpc-gateway/v2/..."
	websocket  = "github.com/coder/websocket"
	bbolt      = "go.etcd.io/bbolt"
	rapid      = "pgregory.net/rapid"
	systemd    = "github.com/coreos/go-systemd/v22/daemon"
	otel       = "go.opentelemetry.io/..."
	hdr        = "github.com/HdrHistogram/hdrhistogram-go"
	xnet       = "golang.org/x/net/..." // pages of traces, as etcd has them
)

// rules is the house, floor by floor: a package stands on what is above it in this table, never below.
var rules = map[string]rule{
	"raft":                              {nil, "the protocol is a pure state machine: who can read it alone can trust it alone"},
	"internal/disk":                     {[]string{"internal/base/platform", "internal/base/lowload", xsys}, "a seam knows nothing of those who use it"},
	"internal/base/platform":            {[]string{xsys}, "asks the operating system, and nobody else"},
	"internal/base/logpipe":             {nil, "bytes for an output that may block; what they say is not its affair"},
	"internal/base/pki":                 {nil, "makes certificates, knows nothing of servers"},
	"server/internal/tlsconf":           {nil, "the one place where a connection's certificates are judged"},
	"internal/test/fuzz":                {[]string{rapid}, "makes fuzz targets of models, for tests of any package"},
	"transport/tcp/internal/earlyclose": {[]string{xsys}, "files of a thread; what they are for is not its affair"},
	"internal/base/offheap":             {nil, "bytes; what is in them is not its affair"},
	"internal/member/capacity":          {[]string{"internal/base/offheap", "github.com/KimMachineGun/automemlimit/memlimit"}, "formulas and measurements of memory; it changes no setting of the process"},
	"internal/base/periodic":            {nil, "only computes when a timer fires"},
	"internal/base/lowload":             {nil, "counts events and bytes; whose they are is not its affair"},
	"server/internal/bufferpool":        {[]string{grpc}, "memory; what is in it is not its affair"},
	"internal/member/batching":          {[]string{"raft", "wal", "server/batch"}, "runs a policy for any driver; it sees counts, not commands"},
	"server/batch":                      {nil, "users implement it, and a policy must not reach the WAL or a response"},
	"internal/base/socket":              {[]string{"internal/base/lowload"}, "sockets' bytes; what they say is not its affair"},
	"internal/base/portmux":             {[]string{"internal/base/socket"}, "sockets and first bytes; what is served on them is not its affair"},
	"vfs":                               {[]string{"internal/disk"}, "exports the part of internal/disk that other modules need"},
	"wal":                               {[]string{"raft", "vfs", "internal/disk"}, "the log stores entries; it knows no commands, keys or peers"},
	"snapshot":                          {[]string{"raft", "vfs", "internal/disk", compress, xxhash}, "a file format for sections of bytes; what is in them is the state's"},
	"mvcc":                              {[]string{btree}, "the store knows neither Raft nor the wire, so that a map can be its oracle"},
	"internal/testbed/mvccmodel":        {[]string{"mvcc"}, "the store's second opinion: it borrows its types and no line of its code"},
	"internal/testbed/authmodel":        {[]string{"server/auth", "internal/testbed/mvccmodel"}, "the second opinion on users and roles: it borrows auth's types and no line of its code"},
	"transport":                         {[]string{"raft"}, "frames carry messages; they do not act on them"},
	"internal/member/peering":           {[]string{"raft", "transport"}, "decides which connection is used and which process counts, for both drivers: no socket, no clock"},
	"transport/tcp":                     {[]string{"internal/member/peering", "internal/base/platform", "raft", "transport", "transport/tcp/internal/earlyclose", "internal/base/portmux", "internal/base/socket"}, "sockets only; deterministic packages never import it"},
	"server/internal/statehash":         {nil, "one way to hash, for all that is replicated"},
	"server/internal/sorted":            {nil, "orders items; what they mean is not its affair"},
	"server/auth":                       {[]string{btree, "server/internal/statehash"}, "decides who may do what; how callers prove who they are is not its affair"},
	"server/state":                      {[]string{"mvcc", "server/auth", "server/internal/statehash", "server/internal/sorted"}, "what is replicated must not know how it is replicated"},
	"server/replica":                    {[]string{"raft", "wal", "snapshot", "mvcc", "transport", "server/auth", "server/state", "server/internal/sorted", "vfs", "internal/member/batching", "server/batch"}, "decides, and leaves all acting to a driver: no socket, no gRPC"},
	"internal/member/recovery":          {[]string{"raft", "wal", "snapshot", "transport", "server/state", "server/replica", "internal/disk", "internal/member/reason"}, "decides how a member starts and whom it trusts, for both drivers: no socket, no clock"},
	"server/token":                      {[]string{"server/auth", "server/state", jwt}, "proves who a caller is; what he may do is not its affair"},
	"linearizability":                   {[]string{porcupine}, "an oracle shares no code with what it judges"},
	"server/api/v3lockpb":               {[]string{"server/api/internal/protoreg", etcdAPI, grpc, protobuf, grpcweb, httpAPI}, "generated: a wire format"},
	"server/api/v3electionpb":           {[]string{"server/api/internal/protoreg", etcdAPI, grpc, protobuf, grpcweb, httpAPI}, "generated: a wire format"},
	"server/api": {[]string{"internal/member/feed", "server/internal/budget", "internal/member/reason", "raft", "mvcc", "server/auth", "server/state", "server/token", "server/api/v3lockpb", "server/api/v3electionpb", "server/internal/bufferpool", "internal/base/offheap", bcrypt, "server/replica", etcdAPI, grpc, protobuf},
		"etcd's protobufs stop here"},
	"server/discovery":         {[]string{etcdClient, grpc, zap}, "a client of another cluster; of this one it knows nothing"},
	"server/tracing":           {[]string{etcdAPI, grpc, otel}, "sends what it is told of; of requests it knows the messages only"},
	"server/internal/logging":  {[]string{"internal/base/logpipe", lumberjack}, "forms and files of log lines; what they say is not its affair"},
	"server/internal/machine":  {[]string{xsys}, "asks the operating system, and nobody else"},
	"server/internal/settings": {[]string{"internal/member/batching", "internal/member/capacity", "raft", "wal", "internal/disk", "server/internal/tlsconf", "server/discovery", "server/tracing", "server/internal/logging"}, "what an operator says, checked; it knows nothing of what runs by it"},
	"server/internal/etcdhttp": {[]string{"server/api", grpc}, "a few answers that are the same for clients and members"},
	"server/internal/metrics": {[]string{"internal/base/periodic", "internal/member/reason", "raft", "transport/tcp", "server/state", "server/api", "server/internal/settings", "server/internal/machine", etcdAPI, grpc, prometheus},
		"counts what it is told, and reads the member through one interface"},
	"server/internal/member": {[]string{"internal/member/feed", "internal/base/periodic", "internal/member/peering", "internal/base/platform", "internal/member/capacity", "server/internal/memguard", "server/internal/datadir", "internal/member/recovery", "internal/member/reason", "raft", "internal/base/lowload", "wal", "snapshot", "mvcc", "transport", "transport/tcp", "server/auth", "server/state", "server/token", "server/replica", "server/api", "server/interchange", "server/tracing",
		"server/internal/settings", "server/internal/metrics", "server/internal/logging", "server/internal/machine", "internal/disk"}, "the goroutines around a Replica; no client's protocol"},
	"server/internal/peerhttp": {[]string{"internal/member/peering", "transport", "internal/member/recovery", "raft", "wal", "snapshot", "mvcc", "transport/tcp", "server/state", "server/replica", "server/api", "server/internal/settings", "server/internal/logging", "server/internal/etcdhttp", "internal/base/portmux", etcdAPI},
		"questions between members, and what of its log and snapshots one gives another; it knows the one that answers through an interface"},
	"server/internal/datadir": {[]string{"internal/member/recovery", "internal/disk", "raft", "wal", "server/replica", "server/interchange", "server/internal/machine", xxhash, protobuf},
		"ties the folder that etcd's scripts know to the data; it reads no settings and opens no member"},
	"server/internal/identity": {[]string{"transport", "internal/base/portmux", "internal/member/recovery", "internal/member/reason", "raft", "wal", "snapshot", "server/replica", "server/discovery", "server/internal/settings", "server/internal/logging", "server/internal/peerhttp", "internal/disk"},
		"finds out who a member is, before it runs"},
	"server/internal/upkeep": {[]string{"internal/base/periodic", "raft", "mvcc", "server/state", "server/replica", "server/api", "server/internal/settings", "server/internal/peerhttp"}, "acts on the member through a handful of methods"},
	"server/internal/budget": {[]string{grpc}, "counts bytes; what they are for is not its affair"},
	"server/internal/rpc":    {[]string{"server/internal/bufferpool", "internal/base/socket", grpc, protobuf, xnet}, "carries calls; what services there are is not its affair"},
	"server/internal/front": {[]string{"internal/member/capacity", "server/internal/profiling", "internal/base/platform", "server/internal/budget", "internal/member/reason", "internal/member/setaside", "raft", "server/internal/rpc", "server/api", "server/gateway", "server/tracing", "server/internal/settings", "server/internal/metrics", "server/internal/logging", "server/internal/machine", "server/internal/etcdhttp",
		"internal/base/portmux", "internal/base/socket", "internal/base/pki", "server/internal/tlsconf", etcdAPI, grpc, protobuf, xnet, websocket}, "sockets and protocols for clients; the member behind them is an api.Backend"},
	"server": {[]string{"internal/member/reason", "internal/member/setaside", "internal/member/recovery", "raft", "wal", "mvcc", "transport/tcp", "server/state", "server/replica", "server/api", "server/interchange", "server/discovery", "server/tracing", "server/internal/...",
		"internal/disk/testdisk", // the one harness in the server: --test-disk is for tests of the binary that people run
		"internal/disk"}, "a member's life: starts its parts in order and ends them"},
	"server/grpcproxy": {[]string{"server/internal/profiling", "server/api/v3lockpb", "server/api/v3electionpb", "internal/base/portmux", "internal/base/pki", "server/internal/tlsconf", etcdAPI, etcdClient, grpc, protobuf, prometheus, zap},
		"a client of the members and a server for clients, but of no member: it could stand before any etcd"},
	"server/tcpproxy":          {[]string{"internal/base/portmux"}, "bytes between sockets; what they mean is not its affair"},
	"internal/member/reason":   {nil, "codes that servers send and tools read"},
	"internal/base/suggest":    {nil, "compares words"},
	"internal/base/textfile":   {nil, "reads text, whatever it says"},
	"internal/member/setaside": {[]string{"wal", "internal/disk"}, "lists and deletes directories; it never reads their data"},
	"server/gateway":           {[]string{"server/api/v3lockpb", "server/api/v3electionpb", etcdAPI, grpc, protobuf, grpcweb}, "translates; what services do is not its business"},
	"server/options":           {[]string{"go.yaml.in/yaml/v2", "server", "wal", "internal/base/suggest", "internal/base/textfile", yaml}, "reads what an operator says into a server's configuration, and starts nothing"},
	"server/interchange":       {[]string{"mvcc", "server/auth", "server/state", etcdAPI, protobuf, bbolt}, "translates files; a cluster is not its business"},
	"sim": {[]string{"internal/member/peering", "sim/internal/wire", "internal/member/batching", "raft", "wal", "snapshot", "mvcc", "transport", "server/auth", "server/state", "server/replica", "linearizability",
		"internal/member/reason", "internal/member/recovery", "sim/internal/coroutine", "sim/internal/host", "sim/internal/model", "sim/internal/schedule", "sim/internal/random", "sim/internal/shrink", "sim/internal/measure", "sim/internal/script", "sim/internal/omit", "internal/disk", "internal/base/suggest", "internal/base/textfile", "internal/testbed/mvccmodel", "internal/testbed/authmodel", xxhash}, "the other driver of the same Replica: no real socket, no gRPC"},
	"course/internal/explore":      {[]string{"internal/laboratory/protocols", "sim/consensus", "sim/consensus/harness", "internal/laboratory/rebuild", "internal/web/look", "internal/base/platform", "sim"}, "shows runs of the simulator, to one reader on this machine"},
	"course/internal/explore/site": {[]string{"internal/web/look", "course/internal/explore", "sim"}, "packs the explorer for those who have no server for it"},
	"course/internal/explore/wasm": {[]string{"course/internal/explore"}, "the same answers, for a page without a server"},
	"sim/operator":                 {[]string{"raft", "wal", "snapshot", "mvcc", "transport", "server/state", "server/replica", "internal/disk", "internal/member/recovery", "internal/member/peering", "sim", "sim/internal/host", "sim/internal/wire"}, "drives replicas and recovery through several histories; takes only the verdicts from sim"},
	"sim/internal/wire":            {[]string{"raft", "transport", "server/replica", "internal/member/peering", "sim/internal/host"}, "simulated sockets under the production rules for connections"},
	"sim/internal/schedule":        {nil, "both simulation drivers use it, so it knows no member"},
	"sim/internal/random":          {nil, "both simulation drivers use it, so it knows no member"},
	"sim/internal/shrink":          {nil, "both simulation drivers use it, so it knows no member"},
	"sim/internal/measure":         {nil, "both simulation drivers use it, so it knows no member"},
	"sim/consensus":                {nil, "a protocol depends only on this interface"},
	"sim/consensus/harness":        {[]string{"sim", "sim/consensus", "sim/consensus/internal/world", "sim/internal/coroutine"}, "adds goroutines, a watchdog and files to the deterministic world"},
	"sim/internal/model":           {[]string{"mvcc", "server/auth", "server/state", "internal/testbed/mvccmodel", "internal/testbed/authmodel"}, "the reference model: takes only request and result types from the code under test"},
	"sim/sweep":                    {[]string{"internal/web/page", "sim", "sim/consensus", "sim/consensus/harness", hdr}, "runs scenarios in parallel and summarizes their measurements, outside the deterministic core"},
	"sim/report":                   {[]string{"internal/web/look", "sim"}, "draws what the simulator has recorded, and runs nothing"},
	"internal/cli":                 {[]string{"internal/member/reason", cobra, grpc}, "shared by the commands and by bench, so it imports no public package"},
	"internal/cli/srv":             {nil, "only queries DNS"},
	"internal/cli/conn":            {[]string{"internal/cli", "internal/cli/srv", "internal/base/platform", "internal/member/reason", etcdAPI, etcdClient, grpc, zap, cobra, xterm}, "a client of any etcd server; it imports no public package"},
	"ctl/internal/advice":          {[]string{"internal/cli", "internal/member/reason"}, "only texts, by reason code"},
	"ctl/internal/serve": {[]string{"internal/base/periodic", "internal/cli/...", "internal/member/capacity", "internal/disk", "internal/base/logpipe", "internal/base/platform", "internal/testbed/proc", "internal/member/recovery",
		"wal", "server", "server/api", "server/grpcproxy", "server/options", "server/replica", "server/tcpproxy", etcdClient, grpc, zap, cobra, systemd}, "starts servers and proxies; it imports no other group of commands"},
	"ctl/internal/admin": {[]string{"ctl/internal/advice", "ctl/internal/serve", "internal/cli/...", "internal/member/capacity", "internal/disk", "internal/base/pki", "internal/base/platform", "internal/member/reason", "internal/member/setaside",
		"wal", "server", "server/api", "server/options", etcdAPI, etcdClient, grpc, cobra}, "a client of a running cluster; doctor also reads a member's settings and disk"},
	"ctl/internal/backup": {[]string{"ctl/internal/archive", "ctl/internal/archiveflag", "ctl/internal/keyfile", "ctl/internal/keyspace", "internal/member/feed", "mvcc", "server/interchange", prometheus, protobuf,
		"ctl/internal/advice", "ctl/internal/serve", "internal/cli/...", "internal/disk", "internal/base/platform", "internal/member/reason", "internal/member/setaside",
		"wal", "server", "server/api", "server/options", "server/replica", etcdAPI, etcdClient, grpc, cobra, xterm}, "flags and output for the offline procedures of package server, and backups"},
	"ctl/internal/keyspace": {[]string{"internal/cli", "github.com/aymanbagabas/go-udiff/...", etcdAPI, etcdClient, grpc}, "a client of any etcd server, shared by the commands and the console; it prints nothing"},
	"ctl/internal/keyfile":  {[]string{"ctl/internal/keyspace", "internal/base/textfile", "go.yaml.in/yaml/v3", "github.com/magiconair/properties", "github.com/pelletier/go-toml/v2/..."}, "reads and writes files of keys; it contacts no server"},
	"ctl/internal/console": {[]string{"ctl/internal/admin", "ctl/internal/keyfile", "ctl/internal/keyspace", "internal/cli/...", "internal/web/look", "internal/base/platform", "go.yaml.in/yaml/v3", etcdAPI, etcdClient, grpc, jwt, cobra},
		"a client of any etcd server; of admin it takes only the diagnosis"},
	"ctl/internal/kv": {[]string{"ctl/internal/archive", "ctl/internal/archiveflag", "mvcc", "ctl/internal/keyfile", "ctl/internal/keyspace", "internal/cli/...", cobra, xterm}, "only flags, questions and output"},
	"linearizability/historycmd/internal/historyfile": {[]string{"internal/base/textfile", "linearizability"}, "parses histories; it checks none"},
	"course":                      {[]string{"course/internal/...", "internal/laboratory/...", "internal/base/platform", "internal/base/textfile", "internal/cli", "sim", "sim/consensus/harness", cobra, xterm}, "has the flags and output of explore and lab"},
	"ctl":                         {[]string{"ctl/internal/...", "internal/cli/...", "internal/base/logpipe", cobra}, "only assembles the command tree"},
	"cmd/holdfast/app":            {[]string{module, "ctl", "sim/simcmd", "sim/torturecmd", "linearizability/historycmd", "course", "bench", "internal/cli/cmdline", cobra}, "only assembles the command tree"},
	"internal/cli/cmdline":        {[]string{"internal/cli", cobra}, "takes the command tree as a parameter"},
	"internal/laboratory/simflag": {[]string{"internal/laboratory/...", "internal/base/suggest", "internal/cli", "sim", "sim/sweep", cobra}, "resolves flags and runs no simulation"},
	"sim/torturecmd":              {[]string{"sim/torturecmd/internal/torture", "internal/cli", "internal/base/platform", cobra}, "has only flags and output"},
	"linearizability/historycmd":  {[]string{"linearizability", "linearizability/historycmd/internal/historyfile", "internal/cli", cobra}, "has only flags, limits and output"},
	"sim/simcmd": {[]string{"internal/laboratory/simflag", "internal/laboratory/rebuild", "internal/cli", "internal/base/platform", "internal/base/suggest", "sim", "internal/laboratory/protocols", "sim/consensus", "sim/consensus/harness", "sim/operator", "sim/report", "sim/sweep", "internal/web/page", cobra},
		"--bug compiles it from the embedded sources, so it links no server"},
	"internal/laboratory/protocols":   {[]string{"internal/base/suggest", "sim/consensus", "sim/consensus/shortraft", "sim/consensus/holdfastraft", "sim/consensus/flexibleraft"}, "names the protocols, and runs none"},
	"sim/simcmd/internal/simulator":   {[]string{"internal/laboratory/rebuild", "sim/simcmd", "internal/cli"}, "only main"},
	"course/internal/lab/unit":        {[]string{"mvcc", "raft", "vfs", "wal"}, "drives a student's code through its public API"},
	"internal/test/clitest":           {[]string{"internal/cli", cobra}, "runs whichever commands a test passes in"},
	"internal/test/reference":         {nil, "formats Markdown and compares pages"},
	"cmd/holdfast":                    {[]string{"cmd/holdfast/app"}, "only main"},
	"internal/test/typecheck":         {nil, "reads sources"},
	"internal/test/platforms":         {nil, "only tests, from outside"},
	"internal/testbed/proc":           {[]string{"internal/testbed/checkout", "internal/base/platform", "internal/disk", xsys}, "starts processes; what they are is a parameter"},
	"internal/disk/testdisk":          {[]string{"internal/disk"}, "wraps any disk; what is stored on it is not its affair"},
	"internal/testbed/checkout":       {nil, "only reads go.mod files"},
	"internal/testbed/faultnet":       {[]string{"internal/base/platform", "internal/testbed/proc"}, "forwards bytes between any processes"},
	"internal/test/echo":              {nil, "a test helper that needs only sockets"},
	"internal/test/poll":              {nil, "waits for any condition, in the tests of any package"},
	"server/servertest":               {[]string{"raft", "server", "server/internal/settings", "internal/disk", "internal/disk/testdisk", "internal/testbed/faultnet", "internal/testbed/proc", "internal/member/recovery", etcdClient, grpc, zap}, "runs the real server under the fault injectors that torture uses"},
	"internal/test/clients":           {nil, "only tests, from outside"},
	"internal/test/library":           {nil, "only tests, from outside"},
	"examples/counter":                {[]string{"raft", "wal", "snapshot", "transport", "transport/tcp"}, "shows that the storage and consensus packages suffice for a replicated service"},
	"internal/test/compat":            {nil, "only tests, from outside"},
	"internal/test/kubernetes":        {nil, "only tests, from outside"},
	"internal/base/pki/testca":        {[]string{"internal/base/pki"}, "makes certificates for members, whatever they are"},
	"sim/torturecmd/internal/torture": {[]string{"mvcc", "server/interchange", "internal/base/platform", "internal/web/look", "internal/testbed/proc", "internal/testbed/faultnet", "internal/base/pki/testca", "internal/base/pki", "linearizability", etcdAPI, etcdClient, grpc, xsys}, "sees the server from outside only, so that it can judge any; it reads only exported snapshots with the server's code"},
	"internal/test/diskfaults":        {[]string{"internal/testbed/proc", "internal/disk", "internal/test/campaign", "wal", etcdClient, etcdAPI, zap}, "sees servers from outside; it reads a log only to find the place to damage"},
	"internal/test/campaign":          {nil, "runs trials of any kind"},
	"internal/test/runner":            {[]string{"internal/testbed/proc", "internal/testbed/faultnet", "internal/base/pki/testca", "internal/test/campaign", etcdAPI, etcdClient, zap}, "sees both servers from outside only, so that it can't excuse one"},
	"internal/test/procedures":        {[]string{"internal/test/runner", "internal/test/campaign", etcdClient}, "sees both servers through the runner only"},
	"internal/test/applications":      {[]string{"internal/testbed/checkout", "internal/base/pki/testca", "internal/test/runner", "internal/test/campaign", "internal/test/clients", etcdAPI, etcdClient, grpc, zap}, "sees both servers only as client libraries do"},
	"internal/test/differential": {[]string{"internal/testbed/proc", "server/api/v3lockpb", "server/api/v3electionpb", etcdAPI, grpc, protobuf},
		"sees both servers from outside only, so that it can't excuse one"},
	"internal/web/look":        {nil, "only a style sheet"},
	"internal/web/page":        {[]string{"internal/web/look"}, "draws any figures; what they mean is said by who has them"},
	"bench/internal/harness":   {[]string{"internal/web/page", "bench/internal/versus", hdr, xsys}, "runs and prints measurements; what is measured is a parameter"},
	"bench/internal/fsync":     {[]string{"internal/base/platform", "bench/internal/harness", "bench/internal/versus", xsys}, "measures a disk as any program sees it, past our own seam for files"},
	"bench/internal/replbench": {[]string{"internal/base/platform", "raft", "internal/base/lowload", "internal/member/batching", "wal", "transport", "transport/tcp", "server/replica", "internal/disk", "bench/internal/harness", "bench/internal/walbench", xsys}, "drives members without a state machine; of server/replica it takes the limits"},
	"bench/internal/walbench":  {[]string{"raft", "wal", "internal/member/batching", "internal/disk", "bench/internal/harness"}, "owns a log as a member does, without one"},

	"bench/internal/calibrate": {[]string{"sim", "internal/testbed/faultnet", "internal/web/page", "internal/testbed/proc", "bench/internal/..."}, "compares the three drivers from outside"},
	"bench/internal/policybench": {[]string{"raft", "mvcc", "transport", "server/batch", "server/replica", "server/state", "internal/member/batching", "internal/disk", "internal/web/page",
		"bench/internal/grpcclient", "bench/internal/harness", "bench/internal/load"}, "a third driver of the same Replica: real time and files, no socket"},

	module:                         {nil, "only embeds files"},
	"internal/laboratory/runlimit": {[]string{"internal/base/platform"}, "watches its own process, whatever the process runs"},
	"internal/laboratory/rebuild":  {[]string{"internal/base/platform", "internal/laboratory/runlimit"}, "compiles and starts the runner; the sources are a parameter, or they would have to embed themselves"},
	"course/internal/runner":       {[]string{"course/internal/explore", "course/internal/lab/stage", "course/internal/lab/unit", "internal/laboratory/protocols", "internal/laboratory/rebuild", "sim"}, "students compile it, so it links no server"},
	"course/internal/lab":          {[]string{"course/internal/lab/stage", "course/internal/lab/unit", "internal/laboratory/rebuild", "internal/testbed/checkout", "internal/base/textfile"}, "a student's code runs only in child processes"},
	"course/internal/lab/stage":    {[]string{"sim", "sim/consensus", "sim/consensus/harness"}, "sees a student's Raft only through the public interface"},

	"internal/member/feed":     {[]string{"raft"}, "the messages of a continuous backup; it knows neither gRPC nor the state machine"},
	"ctl/internal/archive":     {[]string{"internal/member/feed", "vfs", "raft", "mvcc", "server/auth", "server/state", "server/replica", compress}, "stores a feed and replays it through the production state machine; it opens no socket and prints nothing"},
	"ctl/internal/archiveflag": {[]string{"ctl/internal/archive", "internal/cli", "internal/disk", cobra}, "the flags and progress output that data and kv share"},

	"server/internal/profiling":    {[]string{"github.com/google/pprof/profile"}, "pages about the process; who may see them is not its affair"},
	"server/api/internal/protoreg": {[]string{protobuf}, "where generated code registers its names"},
	"server/internal/memguard":     {[]string{"internal/base/periodic", "internal/member/capacity", "raft", "server/state", "server/api", "server/internal/settings"}, "publishes a bound for requests; nothing that is replicated depends on it"},

	"bench/internal/grpcclient": {[]string{"internal/base/socket", grpc, xnet}, "carries calls; what is in them is not its affair. Of ours it has the sockets alone, which know no server"},
	"bench/internal/load":       {[]string{"bench/internal/harness", "bench/internal/grpcclient", hdr, etcdAPI, grpc, protobuf, xsys}, "sees the server from outside only, so that it can measure any"},
	"bench/internal/local":      {[]string{"bench/internal/grpcclient", "bench/internal/load", "internal/testbed/proc", "wal", etcdAPI, etcdClient, protobuf, zap}, "as above, and owns the processes"},
	"bench/internal/versus":     {[]string{"golang.org/x/perf/benchmath"}, "compares numbers"},
	"bench/internal/rivals":     {[]string{"internal/base/platform", "bench/internal/harness"}, "runs a program of another module"},
	"bench/internal/compare":    {[]string{"internal/testbed/checkout", "internal/web/page", "bench/internal/...", "internal/testbed/faultnet", "internal/testbed/proc", "internal/base/pki/testca", etcdAPI, etcdClient}, "sees the servers from outside only, so that it can measure any"},
	"bench/internal/bound":      {[]string{"bench/internal/...", "internal/web/page", "internal/testbed/proc", "internal/member/capacity", etcdAPI, etcdClient, grpc}, "sees the server from outside only"},
	"bench":                     {[]string{"internal/testbed/checkout", "internal/web/page", "bench/internal/...", "internal/cli/...", "internal/base/platform", "internal/testbed/proc", "internal/member/batching", "server/batch", etcdClient, cobra}, "flags and output of the bench command"},
	"bench/compare":             {[]string{"bench/internal/compare"}, "only flags"},
	"bench/compare/rows":        {[]string{"bench/internal/compare"}, "only flags"},
	"bench/figures":             {[]string{"internal/testbed/checkout", "internal/web/page", "internal/testbed/proc", "bench/internal/harness", "bench/internal/versus"}, "runs the commands that the manual states, and reads only their output"},
	"bench/leases":              {[]string{"bench/internal/compare"}, "only flags"},
	"bench/memory":              {[]string{"bench/internal/compare", "bench/internal/bound"}, "only flags"},
	"bench/zookeeper":           {[]string{"internal/testbed/checkout", "internal/web/page", "bench/internal/...", "internal/testbed/proc"}, "sees the servers from outside only"},
}

// TestImports: every package that has a rule keeps to it, and every package of the house has one.
func TestImports(t *testing.T) {
	for _, p := range list(t) {
		r, ok := rules[p.name()]
		if !ok {
			if len(p.GoFiles) > 0 && !helper(p.name()) {
				t.Errorf("%s has no import rule; add one to the table, with its reason", p.name())
			}
			continue
		}
		for _, imported := range p.Imports {
			if path, foreign := outside(imported); foreign && !allowed(path, r.may) {
				t.Errorf("%s must not import %s directly: %s", p.name(), path, r.why)
			}
		}
	}
}

// helper packages serve one package, beside or above them, and need no rule of their own: tests of a seam, mains.
func helper(name string) bool {
	for _, prefix := range []string{"internal/disk/", "sim/", "internal/test/e2e", "internal/test/examples", "internal/test/docs", "internal/test/lint", "examples/"} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// TestOnlyServerOpensSockets: sockets between members belong to one package, and it to one user. What measures how fast
// members agree is the other, or it would measure another network than theirs. The counter example is a server of its own.
func TestOnlyServerOpensSockets(t *testing.T) {
	users := map[string]bool{}
	for _, p := range list(t) {
		if slices.Contains(p.Imports, module+"/transport/tcp") {
			users[p.name()] = true
		}
		if slices.Contains(p.Imports, module+"/cmd/holdfast") {
			t.Errorf("%s imports the command", p.name())
		}
	}
	for name := range users {
		if name == "server" || strings.HasPrefix(name, "server/internal/") || name == "bench/internal/replbench" || name == "examples/counter" {
			delete(users, name)
		}
	}
	if len(users) > 0 {
		t.Errorf("transport/tcp is imported by %v: the simulator and the replica must not know real sockets", users)
	}
}

// outside tells whether an import is not of the standard library, and shortens our own to the path in the module.
func outside(imported string) (path string, foreign bool) {
	if own, ok := strings.CutPrefix(imported, module+"/"); ok {
		return own, true
	}
	first, _, _ := strings.Cut(imported, "/")
	return imported, strings.Contains(first, ".")
}

func allowed(path string, may []string) bool {
	for _, m := range may {
		if tree, ok := strings.CutSuffix(m, "/..."); ok && (path == tree || strings.HasPrefix(path, tree+"/")) {
			return true
		}
		if m == path {
			return true
		}
	}
	return false
}

func TestAllowed(t *testing.T) {
	may := []string{"raft", "google.golang.org/grpc/..."}
	for path, want := range map[string]bool{
		"raft": true, "raft/quorum": false, "google.golang.org/grpc": true,
		"google.golang.org/grpc/codes": true, "google.golang.org/grpcx": false, "wal": false,
	} {
		if allowed(path, may) != want {
			t.Errorf("allowed(%q) = %t", path, !want)
		}
	}
	if _, foreign := outside("encoding/json"); foreign {
		t.Error("encoding/json taken for foreign")
	}
	if path, foreign := outside(module + "/raft"); !foreign || path != "raft" {
		t.Errorf("our raft: %q %t", path, foreign)
	}
}
