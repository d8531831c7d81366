package serve

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/grpclog"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/options"
	"github.com/holdfast-db/holdfast/wal"
)

const serveHelp = `Run a cluster member. Accepts etcd's flags, ETCD_* environment variables and
configuration file. A flag overrides a variable, and a variable overrides the file;
"holdfast config show --origin" prints the source of each value.

--initial-cluster and --initial-cluster-token determine the ID of a new cluster, so
all members must bootstrap with the same values. Later starts read the membership
from the data directory. Keep --initial-cluster set anyway: a member that has lost
its data uses the flag to find its peers.

On SIGTERM, SIGINT or SIGHUP, the member transfers leadership and shuts down
gracefully. Under nohup, SIGHUP is ignored. A member that was removed from its cluster
exits with 0 too, unless $HOLDFAST_REMOVED_EXIT_CODE sets another code.`

const serveExample = `  # a single member on localhost
  holdfast serve

  # the first of three members; start n2 and n3 with their own name and addresses
  holdfast serve --name n1 --data-dir /var/lib/holdfast \
    --listen-client-urls http://10.0.0.1:2379 --advertise-client-urls http://10.0.0.1:2379 \
    --listen-peer-urls http://10.0.0.1:2380 --initial-advertise-peer-urls http://10.0.0.1:2380 \
    --initial-cluster n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380,n3=http://10.0.0.3:2380`

func newServe() *cobra.Command {
	cmd := &cobra.Command{
		Use:                "serve [flags]",
		Short:              "Run a member (the default)",
		Long:               serveHelp,
		Example:            serveExample,
		DisableFlagParsing: true, // package options reads flags the way etcd does
		ValidArgsFunction:  CompleteSettings,
	}
	cmd.SetUsageFunc(func(cmd *cobra.Command) error {
		fmt.Fprintf(cmd.OutOrStderr(), "Usage:\n  %s\n\nExamples:\n%s\n\nFlags:\n", cmd.UseLine(), cmd.Example)
		options.New().Help(cmd.OutOrStderr())
		return nil
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		set := options.New()
		err := set.Parse(args, os.Environ())
		switch {
		case errors.Is(err, flag.ErrHelp):
			return cmd.Help()
		case err != nil:
			return err
		case set.Version:
			fmt.Fprint(cmd.OutOrStdout(), VersionText())
			NameRelease(cmd)
			return nil
		}
		if err := set.CheckListeners(); err != nil {
			return err
		}
		return serve(set)
	}
	return cmd
}

// serve runs a member until a signal or a failure.
func serve(set *options.Set) error {
	cfg := set.Config
	codeIfRemoved, err := removedCode()
	if err != nil {
		return err
	}
	cli.SurviveClosedOutput()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, cli.EndSignals()...)
	defer signal.Stop(signals)
	ended := make(chan struct{})
	defer close(ended)
	if !cfg.EnablePprof && cfg.LogLevel != "debug" {
		runtime.MemProfileRate = 0 // no route serves the heap profile, which records a stack for most large allocations
	}
	go tuneGC(ended)
	go keepSoftLimit(memoryBound(cfg), ended)
	// grpc-go and the gateway print clients' mistakes on stderr, in lines that are
	// not JSON. The client gets the error anyway.
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))
	for {
		status := newStartStatus()
		s, err := start(cfg, status)
		if s == nil {
			status.end()
			if cli.ExitCode(err) == cli.ExitConfig { // advice to use another directory must not follow an error of the data
				return set.Explain(err)
			}
			return err
		}
		setDefaultLog(s.Logger())
		err = waitForEnd(s, cfg, signals, status)
		status.end()
		switch {
		case err == nil && s.Removed() && codeIfRemoved != 0:
			return cli.ExitWith(codeIfRemoved, errRemoved)
		case err == nil:
			return nil
		case errors.Is(err, recovery.ErrWithdrawn): // the next start serves no clients, and tells probes why
		case recovery.Restartable(err) && cfg.Rejoin != "never":
			// The others have found out that the disk is an older copy or the state wrong, or
			// the log can't be read. The next start asks them to take the member in again.
		default:
			return cli.ExitWith(serverCode(err), fmt.Errorf("the member stopped: %w", err))
		}
	}
}

// start returns no member and no error if a signal came meanwhile.
func start(cfg server.Config, status *startStatus) (*server.Server, error) {
	noSignal, done := cli.UntilSignal(context.Background())
	defer done()
	cfg.Starting = reason.WithWaitListener(noSignal, status.show)
	status.show("starting: the member reads its data")
	starting.Store(true)
	s, err := server.Start(cfg)
	starting.Store(false)
	if noSignal.Err() != nil && errors.Is(err, context.Canceled) {
		return nil, nil // it waited for the others
	}
	if err != nil {
		err = withAdvice(err, cmp.Or(cfg.WALDir, cfg.DataDir, cfg.Name+".etcd"))
		return nil, cli.ExitWith(StartCode(err), err)
	}
	return s, nil
}

// withAdvice adds the cause and the remedy to a failed start, if the error concerns the member's directory dir.
func withAdvice(err error, dir string) error {
	switch uncreated := uncreatedDirectory(err, dir); {
	case errors.Is(err, wal.ErrNoSpace):
		err = fmt.Errorf("the disk holding %s is full: free some space and restart the member. If the member's own files fill the volume, "+
			"enlarge the volume by 64 MiB, and delete none of those files (%w)", dir, err)
	case uncreated != "":
		err = fmt.Errorf("this user cannot create %s: create that directory for this user, or choose a writable directory with --data-dir (%w)", uncreated, err)
	case errors.Is(err, fs.ErrPermission) && strings.Contains(err.Error(), dir):
		err = fmt.Errorf("this user cannot access all files in %s, for example because the member once ran as root; fix the ownership: chown -R USER %s (%w)", dir, cli.Quoted(dir), err)
	case errors.Is(err, disk.ErrLocked):
		err = fmt.Errorf("this member is already running: another process has locked %s (%w)", dir, err)
	}
	return err
}

// uncreatedDirectory returns the directory that err lacked the permission to create, or "". A directory within dir
// doesn't count, because its cause is the ownership of dir.
func uncreatedDirectory(err error, dir string) string {
	var failed *fs.PathError
	if !errors.Is(err, fs.ErrPermission) || !errors.As(err, &failed) || failed.Op != "mkdir" {
		return ""
	}
	if strings.HasPrefix(failed.Path, filepath.Clean(dir)+string(filepath.Separator)) {
		return ""
	}
	return failed.Path
}

// waitForEnd returns when a member has stopped: after a signal, or by itself.
func waitForEnd(s *server.Server, cfg server.Config, signals <-chan os.Signal, status *startStatus) error {
	ready := s.Ready()
	for {
		select {
		case <-ready:
			status.end()
			go notifyReady(s.Logger()) // a full socket must not keep the member from stopping
			go greet(s, cfg)           // nor must a stopped terminal
			ready = nil
		case got := <-signals:
			s.Logger().Info("stopping", "signal", got.String())
			return s.Stop()
		case <-s.Stopped():
			return s.Err()
		}
	}
}
