package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/disk/durable"
	"github.com/holdfast-db/holdfast/server/api"
)

func newExport() *cobra.Command {
	var f conn.ClientFlags
	cmd := &cobra.Command{
		Use:   "export FILE",
		Short: "Save a running member's state as an etcd snapshot",
		Long: `Save the state of one member as a snapshot file for "etcdutl snapshot restore" or
"holdfast import". The member keeps serving writes. FILE appears only after the snapshot
is complete, verified and synced to disk.

` + sourceHelp,
		Example: `  holdfast export backup.db
  etcdutl snapshot status backup.db`,
		Args: outputArgs(1),
	}
	f.Bind(cmd)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		got, err := connectAndExport(cmd, &f.Flags, args[0], false)
		if err != nil {
			return err
		}
		fmt.Fprintf(cmd.OutOrStdout(), "saved %d bytes to %s\n", got.bytes, got.file)
		return got.doubt()
	})
	return cmd
}

// connectAndExport saves a snapshot, and names an unexpected source on standard error.
func connectAndExport(cmd *cobra.Command, f *conn.Flags, path string, replace bool) (savedSnapshot, error) {
	config, err := f.Config(cmd.Context())
	if err != nil {
		return savedSnapshot{}, err
	}
	saved, err := saveNewest(cmd.Context(), f, config, path, saveOptions{replace: replace, rescue: true, checkName: !replace})
	if saved.namesFolder { // a refusal would let any new key stop a scheduled export
		fmt.Fprintf(cmd.ErrOrStderr(), "Note: %q is a snapshot of the whole store; for the keys below that name, use \"%s kv export PREFIX\"\n", path, cmd.Root().Name())
	}
	if err == nil && saved.endpoint != config.Endpoints[0] { // the usual run stays silent, because cron mails any text
		fmt.Fprintln(cmd.ErrOrStderr(), "the snapshot is from", saved.endpoint)
	}
	return saved, err
}

func warn(cmd *cobra.Command, warnings ...string) {
	for _, warning := range warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
	}
}

// SaveSnapshot saves the snapshot of the client's only endpoint, as export does.
func SaveSnapshot(ctx context.Context, c *clientv3.Client, path string, timeout time.Duration) error {
	if _, err := export(ctx, c, path+partSuffix, timeout); err != nil {
		return err
	}
	return renamePart(path+partSuffix, path)
}

// partSuffix marks a snapshot that is being received.
const partSuffix = ".part"

// renamePart leaves no part behind.
func renamePart(part, path string) error {
	err := durable.Rename(part, path)
	if err != nil {
		_ = os.Remove(part) // fails if only the sync of the new name has failed
	}
	return err
}

// exported describes a saved snapshot.
type exported struct {
	bytes   int64
	lineage uint64 // 0 if the member reports none
	version string // the member's storage version, if reported
}

// export writes and syncs a temporary file, or leaves none. A snapshot may take any time, but its next bytes only the timeout.
func export(ctx context.Context, c *clientv3.Client, part string, timeout time.Duration) (got exported, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(timeout, func() { cancel(context.DeadlineExceeded) })
	defer silence.Stop()
	defer func() {
		if err != nil && errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
			err = context.DeadlineExceeded // the client reports that the request was canceled
		}
	}()
	// The client's own Snapshot method hides the response headers.
	stream, err := pb.NewMaintenanceClient(c.ActiveConnection()).Snapshot(ctx, &pb.SnapshotRequest{}, grpc.WaitForReady(true))
	if err != nil {
		return got, clientv3.ContextError(ctx, err)
	}
	file, err := durable.CreatePart(part, 0o600)
	if err != nil {
		return got, err
	}
	got.bytes, err = receiveSnapshot(file, func() (*pb.SnapshotResponse, error) {
		silence.Reset(timeout)
		defer silence.Stop()
		chunk, err := stream.Recv()
		got.version = cmp.Or(chunk.GetVersion(), got.version)
		return chunk, clientv3.ContextError(ctx, err)
	})
	if err == nil {
		err = durable.Sync(file)
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return got, errors.Join(err, os.Remove(part))
	}
	header, _ := stream.Header() // the stream has ended without an error
	got.lineage = api.LineageOf(header)
	return got, nil
}

// receiveSnapshot writes all chunks to file, and checks the SHA-256 at their end.
func receiveSnapshot(file io.Writer, next func() (*pb.SnapshotResponse, error)) (n int64, err error) {
	tail := &tailHash{hash: sha256.New()}
	for {
		chunk, err := next()
		if errors.Is(err, io.EOF) {
			return n, tail.check()
		}
		if err == nil {
			_, err = io.MultiWriter(file, tail).Write(chunk.Blob)
		}
		if err != nil {
			return n, err
		}
		n += int64(len(chunk.Blob))
	}
}

// tailHash hashes a snapshot without its last 32 bytes, which are its SHA-256.
type tailHash struct {
	hash hash.Hash
	tail []byte
}

func (t *tailHash) Write(p []byte) (int, error) {
	t.tail = append(t.tail, p...)
	if n := len(t.tail) - sha256.Size; n > 0 {
		t.hash.Write(t.tail[:n])
		t.tail = append(t.tail[:0], t.tail[n:]...)
	}
	return len(p), nil
}

func (t *tailHash) check() error {
	if !bytes.Equal(t.tail, t.hash.Sum(nil)) {
		return errors.New("the snapshot was damaged in transit: its SHA-256 doesn't match")
	}
	return nil
}

// outputArgs accepts n arguments, of which the last names the command's output.
func outputArgs(n int) cobra.PositionalArgs {
	return cobra.MatchAll(cli.ExactArgs(n), func(_ *cobra.Command, args []string) error {
		if args[n-1] == "-" {
			return errors.New("a snapshot can't be written to standard output: pass a path")
		}
		return nil
	})
}
