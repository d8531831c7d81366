package main

import "slices"

// step is a command with its own row in the summary of make test-full.
type step struct {
	name  string
	about string
	// command is a Bash script that runs in the root of the checkout. A name in braces stands for a variable of the
	// Makefile, such as {TEST}, for a group of packages, such as {plain}, or for {not-rpc}.
	command string
	nice    int    // how much lower the command's priority is
	onlyIf  string // a Bash script; if that script fails, the step is skipped
	skipped string // the reason for skipping
}

type (
	lane  []step  // steps that run in order
	stage []lane  // lanes that run side by side
	plan  []stage // stages that run in order
)

func inOrder(steps ...step) plan    { return plan{stage{steps}} }
func sideBySide(lanes ...lane) plan { return plan{lanes} }

// targets has the plan of each make target that this program runs.
var targets = map[string]plan{
	"test-quick": inOrder(quick...),
	"test":       test,
	"check":      slices.Concat(inOrder(lint), test, sideBySide(race, commands)),
	"test-full":  slices.Concat(test, rest),

	// Parts of test-full.
	"test-rest":         rest,
	"test-servers":      inOrder(servers...),
	"test-background":   inOrder(background...),
	"test-commands":     inOrder(commands...),
	"test-others":       inOrder(others...),
	"test-race":         inOrder(race...),
	"test-simulator":    inOrder(simulator...),
	"test-modules":      inOrder(modules...),
	"test-grpc-go":      inOrder(grpcGo),
	"test-applications": inOrder(applications),
	"test-failures":     inOrder(failures),
	"test-sick-members": inOrder(sickMembers),
	"test-scripts":      inOrder(scripts),
}

var (
	test = inOrder(slices.Concat(quick, lane{cluster})...)
	rest = slices.Concat(
		sideBySide(servers, background),
		inOrder(applications, failures, sickMembers, scripts), // these steps depend on timeouts, so no test runs beside them
	)

	// Tests of servers often wait, and the simulator only computes, so the simulator runs beside them at a lower priority.
	servers    = slices.Concat(commands, others, outsideClients)
	background = slices.Concat(race, simulator, lowestPriority(modules))
)

func lowestPriority(steps lane) lane {
	steps = slices.Clone(steps)
	for i := range steps {
		steps[i].nice = 19
	}
	return steps
}

var lint = step{
	name: "lint", about: "gofmt, vet, staticcheck and the order of layers",
	command: "{MAKE} lint",
}

var quick = lane{
	{
		name: "units", about: "the engine's unit tests",
		command: "{TEST} -skip " + concurrent + " {storage} {plain} {core}",
	}, {
		name: "scenarios", about: "the simulators' scenarios, and some seeds",
		command: "{TEST} -run " + firstTier + " {simulators}",
	}, {
		name: "timed-sample", about: "two simulations of busy clients",
		command: "{TEST} -run " + timedSample + " {timed}",
	},
}

var cluster = step{
	name: "cluster", about: "a cluster of real processes",
	command: "{TEST} -count=1 -run " + firstTier + " {e2e} -etcd=false",
}

var commands = lane{
	{
		name: "commands", about: "operators' commands",
		command: "{TEST} {commands}",
	}, {
		name: "race-commands", about: "the commands that start goroutines, with the race detector",
		command: "{TEST_RACE} {concurrent-commands}",
	},
}

var others = lane{
	{
		name: "e2e", about: "the remaining tests of real processes",
		command: "{TEST} -count=1 -skip " + firstTier + " {e2e}",
	}, {
		name: "suites", about: "the suites in test: compatibility, the manual, clients and so on",
		command: "HOLDFAST_CLIENTS=available {TEST} -count=1 -p 3 {suites}",
	}, {
		name: "race-recovery", about: "the server's restarts and elections, with the race detector",
		command: "{TEST_RACE} -run {not-rpc} {server}",
	}, {
		name: "race-offline", about: "import, restore and recovery, with the race detector",
		command: "{TEST_RACE} {offline}",
	}, {
		name: "race-tools", about: "the tools that start goroutines, with the race detector",
		command: "{TEST_RACE} {concurrent-tools}",
	}, {
		name: "tools", about: "the laboratory's commands, the benchmarks and the course",
		command: "{TEST} {tools}",
	}, {
		name: "conformance-runner", about: "the program that runs etcd's test suite",
		command: "cd test/conformance && {TEST} .",
	},
}

var outsideClients = lane{
	{
		name: "browser", about: "the explorer, the console and the manual's site in Chromium",
		command: "{MAKE} test-browser",
	}, {
		name: "grpc-check", about: "h2spec and gRPC's interoperability tests",
		command: "{MAKE} grpc-check",
	}, {
		name: "conformance", about: "a sample of etcd's client test suite",
		command: `{MAKE} conformance CONFORMANCE="-minimal -run ` + conformanceSample + `"`,
	}, {
		name: "integration", about: "etcd's integration tests",
		command: "{GO} run -C test/conformance . -suite integration",
	},
}

var race = lane{
	{
		name: "race-server", about: "the server's RPC behavior, with the race detector",
		command: "{TEST_RACE} -skip {not-rpc} {server}",
	}, {
		name: "race-packages", about: "the other packages that start goroutines, with the race detector",
		command: "{TEST_RACE} {core} {concurrent}",
	}, {
		name: "race-storage", about: "the concurrent tests of mvcc and wal, with the race detector",
		command: "{TEST_RACE} -run " + concurrent + " {storage}",
	},
}

var grpcGo = step{
	name: "grpc-go", about: "the server's RPC behavior with --rpc-server=grpc-go",
	command: "ETCD_RPC_SERVER=grpc-go {TEST} -skip {not-rpc} {server}",
}

var simulator = lane{
	grpcGo,
	{
		name: "32-bit", about: "old clocks and counters in a 32-bit build",
		command: "{MAKE} test-32-bit",
	}, {
		name: "mutants", about: "one mutant for each of the simulator's checks", nice: 7,
		command: "{GO} run ./sim/mutants -quick",
	}, {
		name: "sim-coverage", about: "the simulators' corpus, and the engine's block coverage", nice: 7,
		command: "{MAKE} sim-coverage",
	}, {
		name: "etcdraft", about: "etcd's Raft library in the simulator", nice: 7,
		command: "cd sim/consensus/etcdraft && {TEST} .",
	}, {
		name: "simulator", about: "the remaining tests of the simulators", nice: 7,
		command: "{TEST} -skip " + firstTier + " {simulators}",
	}, {
		name: "timed", about: "the remaining simulations of busy clients", nice: 7,
		command: "{TEST} -skip " + timedSample + " {timed}",
	}, {
		name: "admission", about: "drawn loads, with and without admission", nice: 7,
		command: "{MAKE} admission CASES=100",
	},
}

// modules covers the modules that no other step compiles. make deploy-check has the tests that need root or Prometheus.
var modules = lane{
	{
		name: "packaging", about: "the program that builds the packages",
		command: "{GO} test -C internal/packaging -count=1 ./...",
	}, {
		name: "deploy", about: "the files in deploy",
		command: "{GO} test -C test/deploy -skip '^Test(Rules|Queries)$' .",
	}, {
		// The dependencies of this module take minutes to compile. make lint vets the module.
		name: "rivals", about: "a type check of bench/rivals",
		command: "{GO} build -o {BIN}/typecheck ./test/typecheck && cd bench/rivals && ../../{BIN}/typecheck linux/amd64",
	},
}

const (
	linux     = `[ "$(uname)" = Linux ]`
	fullClone = `[ "$(git rev-parse --is-shallow-repository)" = false ]`

	installedLibraries = "go" +
		"$(command -v mvn >/dev/null && echo ,jetcd)" +
		"$(command -v python3 >/dev/null && echo ,python)" +
		"$(command -v npm >/dev/null && echo ,node)"
)

// Samples of long checks.
var (
	// The results of these events don't depend on when a member stops, but leases must be renewed in time.
	applications = step{
		name: "applications", about: "client libraries through three events",
		command: "{GO} run ./test/trials applications -v -run '^(enable-auth|bulk-load|revoke-leases)$' -libraries " + installedLibraries,
	}
	failures = step{
		name: "failures", about: "every RPC without a quorum",
		command: `{MAKE} failures ARGS='-run "no-quorum.(plain|password-tls)"'`,
		onlyIf:  fullClone, skipped: "this clone lacks the previous release",
	}
	sickMembers = step{
		name: "sick-members", about: "clients of a cluster with one full disk",
		command: "{MAKE} sick-members ARGS='-sample -server holdfast -run full-disk-past'",
		onlyIf:  linux, skipped: "it needs Linux",
	}
	scripts = step{
		name: "scripts", about: "a sample of the released manual's commands in scripts",
		command: "{MAKE} scripts ARGS=-sample",
		onlyIf:  linux + " && " + fullClone, skipped: "it needs Linux and a clone with the last release",
	}
)
