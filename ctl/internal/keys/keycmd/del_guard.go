package keycmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// openTerminal is replaced by tests.
var openTerminal = safeguard.OpenTerminal

// confirm warns of a prefix that looks mistyped, and returns an error unless the user accepts the deletion.
func (f *delFlags) confirm(cmd *cobra.Command, config clientv3.Config) error {
	if !f.scope.Prefix || !safeguard.IsRoot(f.scope.Key) && !safeguard.EndsInWord(f.scope.Key) {
		return nil
	}
	var hazard, subject string
	err := f.WithConfig(cmd.Context(), config, func(ctx context.Context, c *clientv3.Client) (err error) {
		hazard, subject, err = f.hazard(ctx, c)
		return err
	})
	if err != nil || hazard == "" {
		return err
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "Warning: the prefix %s %s\n", changeset.Text(f.scope.Key), hazard)
	if !f.yes && !f.dryRun && !safeguard.Confirm(cmd, openTerminal(cmd, false), "Delete "+subject+"?", f.limited) {
		return fmt.Errorf("nothing was deleted, because %w", safeguard.ErrUnconfirmed)
	}
	return nil
}

// hazard returns the predicate of the warning, or "" if the prefix is harmless, and a description of all its keys.
func (f *delFlags) hazard(ctx context.Context, c clientv3.KV) (hazard, subject string, err error) {
	root := safeguard.IsRoot(f.scope.Key)
	hazard = "doesn't end with a separator"
	if root {
		hazard = "can cover the whole store"
	}
	counted, err := f.count(ctx, c)
	if errors.Is(err, rpctypes.ErrPermissionDenied) && !f.limited {
		return hazard + ", and this user can't list the keys", "all keys with the prefix", nil
	}
	if err != nil || counted.Count == 0 {
		return "", "", err
	}
	subject = cli.Plural(counted.Count, "key")
	if root {
		return hazard + ", and the command deletes " + subject + ": " + nameKeys(counted), subject, nil
	}
	split, err := splitKeys(ctx, c, f.scope.Key)
	if len(split) == 0 {
		return "", "", err
	}
	split = split[:min(len(split), safeguard.KeysListed)]
	return hazard + ", so the command also deletes keys such as " + safeguard.NameKeys(split, len(split)), subject, nil
}

// count returns the number of keys to delete and the first names, or an error if the number exceeds --max-deletes.
func (f *delFlags) count(ctx context.Context, c clientv3.KV) (*clientv3.GetResponse, error) {
	key, end := f.scope.Bounds()
	resp, err := firstKeys(ctx, c, key, end)
	switch {
	case f.limited && errors.Is(err, rpctypes.ErrPermissionDenied):
		return nil, fmt.Errorf("%w: --max-deletes reads the keys to count them; omit the flag, or log in as a user who can read", err)
	case f.limited && err == nil && uint64(resp.Count) > f.maxDeletes:
		return nil, fmt.Errorf("the command would delete %s (%s), but --max-deletes is %d: check the prefix, or raise the limit",
			cli.Plural(resp.Count, "key"), nameKeys(resp), f.maxDeletes)
	}
	return resp, err
}

// splitKeys returns examples of keys in which the prefix ends inside a name. It samples the ranges before, at and after
// each separator, so that any number of intended keys can't hide the others.
func splitKeys(ctx context.Context, c clientv3.KV, prefix string) (split []string, err error) {
	bounds := []string{prefix, prefix + ".", prefix + "/", prefix + "0", prefix + ":", prefix + ";", clientv3.GetPrefixRangeEnd(prefix)}
	for i, end := range bounds[1:] {
		resp, err := firstKeys(ctx, c, bounds[i], end)
		if err != nil {
			return nil, err
		}
		for _, kv := range resp.Kvs {
			if safeguard.SplitsName(prefix, string(kv.Key), "") {
				split = append(split, string(kv.Key))
			}
		}
	}
	return split, nil
}

func firstKeys(ctx context.Context, c clientv3.KV, key, end string) (*clientv3.GetResponse, error) {
	return c.Get(ctx, key, clientv3.WithRange(end), clientv3.WithKeysOnly(), clientv3.WithLimit(safeguard.KeysListed))
}

func nameKeys(resp *clientv3.GetResponse) string {
	var names []string
	for _, kv := range resp.Kvs {
		names = append(names, string(kv.Key))
	}
	return safeguard.NameKeys(names, int(resp.Count))
}
