package main

// check is a command that takes too long for every commit. If the command saves results in a tracked file, add that file
// to the list behind checkout.WithoutResults.
type check struct {
	name    string
	subject string // a change to these parts calls for the check
	command string // a Bash script that runs in the root of the checkout; the default is "make NAME"
	// seeds is the number of seeds that the command runs: at most blockSeeds, or openEnded. The command gets the first seed
	// in $SEED, and unless it is openEnded, the range in $SEEDS and the number in $CASES. make takes its parameters from there.
	seeds uint64
	// needs must include each condition without which the command skips its tests and succeeds.
	needs []need
}

// need is a condition for a check.
type need struct {
	name  string
	probe string // a Bash script that succeeds if the condition holds
}

func program(name string) need { return need{name, "command -v " + name} }

var (
	linux   = need{"Linux", `[ "$(uname)" = Linux ]`}
	amd64   = need{"amd64", `[ "$(uname -m)" = x86_64 ]`}
	root    = need{"root", `[ "$(id -u)" = 0 ]`}
	cgroup  = need{"permission to create a cgroup (HOLDFAST_CREATE_CGROUP=1)", `[ "$HOLDFAST_CREATE_CGROUP" = 1 ]`}
	history = need{"a full clone", `[ "$(git rev-parse --is-shallow-repository)" = false ]`}
	debian  = need{"Debian 12", `. /etc/os-release && [ "$ID $VERSION_ID" = 'debian 12' ]`}
	browser = need{"Chromium", `command -v "$HOLDFAST_BROWSER" chromium chromium-browser google-chrome`}
	wine    = need{"Wine", "command -v wine64 /usr/lib/wine/wine64 wine"}
	maven   = program("mvn")
	node    = program("npm")
	python  = program("python3")
	strace  = need{"strace with the permission to attach", trialAttach}
)

// trialAttach attaches strace to a process that is not strace's descendant, as proc.Member.HangSyncs does. Ubuntu's
// ptrace_scope=1 and some containers forbid that. strace exits when its target does.
const trialAttach = `
sleep 600 & target=$!
trap 'kill $target' EXIT
read -r message < <(strace -p $target -o /dev/null 2>&1)
[[ $message == *' attached'* ]]`

const (
	engine  = "Raft, storage, recovery"
	checker = engine + ", the simulator's checks"
	api     = "the API"
	peers   = "peer connections"
	deploy  = "deploy, internal/packaging"
)

// figure begins the command of a check whose result the manual publishes, so that one run serves both. The figure's
// name follows. bench/figures has the figure's command, and fails if that command fails.
const figure = "make figures AGAIN=1 FIGURES="

// checks has the short checks first, because this order decides among checks without a recorded pass.
var checks = []check{
	{name: "workflow", subject: "the hosted workflow", command: "actionlint", needs: []need{{"actionlint (a Go module, and in conda-forge)", "command -v actionlint"}}},
	{name: "lint", subject: "any module"},
	{
		name: "queue-seeds", subject: "locks, elections", seeds: 2000,
		command: "go test -count=1 -timeout 0 ./server/api -run QueueSeeds -queue-seed $SEED -queue-seeds $CASES",
	},
	{name: "auth-fuzz", subject: "permissions"},
	{name: "clients", subject: api, needs: []need{maven, node, python}},
	{name: "examples", subject: "examples, the manual's commands", needs: []need{maven, node, python, program("curl"), program("jq"), history}},
	{name: "protocols", subject: "sim init, --protocol"},
	{name: "recipes", subject: engine + ", docs/lab/extending.md"},
	{name: "crash-engines", subject: "wal, the crash checker"},
	{name: "console-etcd", subject: "the console", needs: []need{browser}},
	{
		name: "kubernetes", subject: api + ", " + deploy,
		needs: []need{linux, program("kube-apiserver"), program("kube-controller-manager"), program("kube-scheduler"), program("kubectl")},
	},
	{
		name: "patroni", subject: api + ", tokens, migrate",
		needs: []need{debian, {"postgresql-15", "command -v /usr/lib/postgresql/15/bin/postgres"}, {"python3-pip", "/usr/bin/python3 -m pip --version"}},
	},
	{
		name: "durations", subject: "how a member stops, expires leases or handles a full disk",
		command: "go test -p 1 -run '^$' -bench 'Stop|LeaseExpiry|FullDisk' -benchtime 8x ./server ./test/{e2e,diskfaults}",
	},
	{name: "sim", subject: engine, seeds: 5000, command: figure + "sim"},
	{name: "sim-sites", subject: engine, seeds: 5000, command: "make build && bin/holdfast sim --seeds $SEEDS --faults sites"},
	{
		name: "sim-operators", subject: engine, seeds: 5000,
		// The new seeds run first, because they are the likeliest to fail.
		command: "make build && bin/holdfast sim operators --seeds $SEEDS && bin/holdfast sim operators --reverts --seeds $SEEDS && " + figure + "operators",
	},
	{
		name: "sim-networks", subject: peers, seeds: 5000,
		command: figure + "networks; bin/holdfast sim operators --networks --seeds $SEEDS",
	},
	{name: "crash-points", subject: engine, command: "go test -count=1 -timeout 0 -v ./sim -run TestEveryCrashPoint -args -every-op"},
	{name: "search", subject: "raft, sim search", command: figure + "search"},
	{name: "admission", subject: "how requests wait, the cost of an operation", seeds: 2000},
	{name: "torture", subject: engine + ", " + peers + ", grpc-proxy"},
	{name: "torture-tls", subject: "TLS, the manual's procedures"},
	{name: "disk-faults", subject: engine},
	{
		name: "guest", subject: "storage, recovery, a command's files, " + deploy,
		needs: []need{debian, amd64, history, program("qemu-system-x86_64"), program("fakeroot"), program("objcopy")},
	},
	{name: "procedures", subject: engine + ", " + peers, needs: []need{linux}},
	{name: "conformance", subject: api, command: figure + "conformance"},
	{name: "conformance-e2e", subject: "flags, the process", command: "make conformance CONFORMANCE='-suite e2e'"},
	{name: "conformance-proxy", subject: "grpc-proxy", command: figure + "conformance-proxy"},
	{name: "differential", subject: api, seeds: openEnded, command: figure + "differential"},
	{name: "differential-tls", subject: api, seeds: openEnded, command: "make differential TLS=1"},
	{name: "applications", subject: api, needs: []need{linux, maven, node, python}},
	{name: "failures", subject: api, needs: []need{linux, history, strace}},
	{name: "sick-members", subject: "readiness, disk faults, the proxies", needs: []need{linux, maven, strace, program("prlimit")}},
	{name: "scripts", subject: "a command", needs: []need{linux, history}},
	{name: "migration", subject: "server/offline/interchange, import, restore", needs: []need{debian}},
	{name: "bystanders", subject: "how requests wait, the cost of an operation", needs: []need{linux, history}},
	{name: "bench-bound", subject: "the use of memory or disk space", needs: []need{linux}},
	{name: "fuzz-short", subject: "a parser"},
	{
		name: "platforms", subject: "system calls",
		needs: []need{linux, wine, program("x86_64-w64-mingw32-ld"), program("qemu-arm"), program("qemu-aarch64")},
	},
	{name: "deploy-check", subject: deploy, command: "make deploy-check PACKAGING_ARGS='-skip TestInstallation'", needs: []need{linux}},
	{
		name: "installation", subject: deploy,
		command: "make package PLATFORMS=linux/$(go env GOARCH) && go test -C internal/packaging -count=1 -v -run TestInstallation . -packages ../../bin/packages",
		needs:   []need{linux, root, cgroup, program("systemctl"), program("dpkg"), program("nsenter")},
	},
	{name: "race", subject: "goroutines"},
	{name: "labs", subject: "a lab, a function that a lab removes, sim/consensus", needs: []need{python}},
	{name: "mutants-generated", subject: checker},
	{name: "mutants", subject: checker},
}

func (c check) script() string {
	if c.command == "" {
		return "make " + c.name
	}
	return c.command
}
