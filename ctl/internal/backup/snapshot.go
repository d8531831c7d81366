package backup

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/spf13/cobra"
	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/ctl/internal/etcdctl"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/server/offline"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
)

const snapshotRestoreHelp = `Create a member's data directory from FILE, with the flags of "holdfast import". Run the
command once for each member, with the same FILE, --initial-cluster and --initial-cluster-token.

Like "holdfast restore", the command raises the revision far above those that clients have
seen, and compacts there, so clients restart their watches and reload their caches. To keep
the revisions and the history, as in a migration, use "holdfast import".`

// newSnapshot returns etcdctl's hidden command snapshot. Many runbooks still use status and restore, which etcd 3.6
// has only in etcdutl.
func newSnapshot() *cobra.Command {
	cmd := &cobra.Command{
		Use: "snapshot <subcommand>", Short: "Save, inspect and restore snapshots, as etcdctl and etcdutl do", Hidden: true,
		Example: "  holdfast snapshot save backup.db",
	}
	var f conn.ClientFlags
	save := &cobra.Command{Use: "save FILE", Short: "Save a snapshot like export, but replace an existing FILE", Args: outputArgs(1)}
	f.Bind(save)
	save.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		got, err := connectAndExport(cmd, &f.Flags, args[0], true)
		if err != nil {
			return err
		}
		fmt.Fprintln(cmd.OutOrStdout(), "Snapshot saved at", got.file)
		if got.version != "" {
			fmt.Fprintln(cmd.OutOrStdout(), "Server version", got.version)
		}
		return got.doubt()
	})
	status := &cobra.Command{Use: "status FILE", Short: "Verify a snapshot, and print its hash, revision, keys and size", Args: cli.ExactArgs(1)}
	format := status.Flags().StringP("write-out", "w", "simple", "output format: simple, table, json or fields")
	status.Flags().StringVarP(format, "output", "o", f.Output, "same as --write-out")
	status.RunE = cli.Run(func(cmd *cobra.Command, args []string) error { return printStatus(cmd, args[0], *format) })
	restore := importWith(offline.ImportOptions{SkipRevisions: true})
	restore.Use, restore.Short = "restore FILE [flags of serve]", "Restore a snapshot into an empty data directory"
	restore.Long, restore.Example = snapshotRestoreHelp, "  holdfast snapshot restore backup.db --data-dir /var/lib/holdfast"
	cmd.AddCommand(save, status, restore)
	return cmd
}

func printStatus(cmd *cobra.Command, path, format string) error {
	if err := etcdctl.CheckFormat(format); err != nil {
		return err
	}
	if _, err := interchange.Verify(path); err != nil {
		return err
	}
	var s snapshotStatus
	if err := viewFile(path, s.read); err != nil {
		return err
	}
	cells, line := etcdctl.Row(fmt.Sprintf("%x", s.Hash), s.Revision, s.Keys, etcdctl.Size(s.Bytes), s.Version)
	return etcdctl.Output{
		JSON: s, Simple: line, Table: [][]string{{"HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE", "VERSION"}, cells},
		Fields: etcdctl.Fields("Hash", s.Hash, "Revision", s.Revision, "Keys", s.Keys, "Size", s.Bytes, "Version", s.Version),
	}.Print(cmd.OutOrStdout(), format)
}

// snapshotStatus has the values of "etcdutl snapshot status".
type snapshotStatus struct {
	Hash     uint32 `json:"hash"`     // of all buckets' names and rows
	Revision int64  `json:"revision"` // of the last row
	Keys     int    `json:"totalKey"`
	Bytes    int64  `json:"totalSize"`
	Version  string `json:"version"`
}

// tombstoneKeyBytes is the size of a revision and the mark "t".
const tombstoneKeyBytes = 18

// read requires a file that has passed interchange.Verify.
func (s *snapshotStatus) read(tx *bbolt.Tx) error {
	hash, live := crc32.New(crc32.MakeTable(crc32.Castagnoli)), map[string]bool{}
	err := tx.ForEach(func(name []byte, bucket *bbolt.Bucket) error {
		if bucket == nil {
			return fmt.Errorf("%w: %q is not a bucket", interchange.ErrBadFile, name)
		}
		hash.Write(name)
		return bucket.ForEach(func(k, v []byte) error {
			hash.Write(k)
			hash.Write(v)
			if string(name) != "key" {
				return nil
			}
			var kv mvccpb.KeyValue
			err := proto.Unmarshal(v, &kv)
			s.Revision, live[string(kv.Key)] = int64(binary.BigEndian.Uint64(k)), true
			if len(k) == tombstoneKeyBytes {
				delete(live, string(kv.Key))
			}
			return err
		})
	})
	s.Hash, s.Keys, s.Bytes = hash.Sum32(), len(live), tx.Size()
	s.Version = string(tx.Bucket([]byte("meta")).Get([]byte("storageVersion")))
	return err
}
