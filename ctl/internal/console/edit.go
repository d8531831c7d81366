package console

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// record is a key as the editor shows it. A key that doesn't exist has Modified 0.
type record struct {
	Value    value  `json:"value"`
	Bytes    int    `json:"bytes"`
	Syntax   string `json:"syntax"`
	Created  int64  `json:"created"`
	Modified int64  `json:"modified"`
	Version  int64  `json:"version"`
	Lease    string `json:"lease"`
	Writable bool   `json:"writable"`

	Formatted string  `json:"formatted,omitempty"` // Value with indentation, if Value is JSON in one line
	Object    *object `json:"object,omitempty"`

	By *attribution `json:"by,omitempty"` // of the last change; only getKey sets it
}

func (c *session) recordOf(k key, kv *mvccpb.KeyValue) record {
	data := kv.GetValue()
	formatted, _ := formatJSON(string(data))
	return record{valueOf(data), len(data), guessSyntax(k, data), kv.GetCreateRevision(), kv.GetModRevision(),
		kv.GetVersion(), leaseText(kv.GetLease()), c.write.covers(only(k)), formatted, objectOf(data), nil}
}

// first returns nil if there is no key.
func first(kvs []*mvccpb.KeyValue) *mvccpb.KeyValue {
	if len(kvs) == 0 {
		return nil
	}
	return kvs[0]
}

// readKey returns a key at a revision, or nil if the key doesn't exist then.
func (c *session) readKey(ctx context.Context, k key, revision int64) (*mvccpb.KeyValue, error) {
	r, err := c.getPermitted(ctx, k, revision)
	if err != nil {
		return nil, err
	}
	return first(r.Kvs), nil
}

// getPermitted reads a key at a revision, unless the key is empty or the user may not read the key.
func (c *session) getPermitted(ctx context.Context, k key, revision int64) (*clientv3.GetResponse, error) {
	if k == "" {
		return nil, failf(kindInvalid, "The key is empty. Enter a key.")
	}
	if err := c.mayRead(only(k)); err != nil {
		return nil, err
	}
	return c.get(ctx, k, clientv3.WithRev(revision))
}

func getKey(ctx context.Context, c *session, q *request) (any, error) {
	r, err := c.getPermitted(ctx, q.Key, q.Revision)
	if err != nil {
		return nil, err
	}
	shown := c.recordOf(q.Key, first(r.Kvs))
	if shown.Modified != 0 {
		err = c.attribute(ctx, lookup{q.Key, cmp.Or(q.Revision, r.Header.Revision), &shown.By})
	}
	return shown, err
}

// commit runs a transaction that writes. The outcome is unknown after any error but a refusal.
func (c *session) commit(ctx context.Context, condition clientv3.Cmp, then clientv3.Op, otherwise ...clientv3.Op) (*clientv3.TxnResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	r, err := c.Txn(ctx).If(condition).Then(then).Else(otherwise...).Commit()
	if err != nil && !changeset.Unwritten(err) && !alarmed(err) {
		return nil, errUnknownOutcome
	}
	return r, err
}

func unchangedSince(k key, revision int64) clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(string(k)), "=", revision)
}

// saved is the outcome of save, or of its preview.
type saved struct {
	Conflict bool   `json:"conflict"` // the key changed after q.Seen, so nothing was written
	Current  record `json:"current"`
	Lines    []line `json:"lines,omitempty"` // from the current value to the user's, if they differ
	Mine     value  `json:"mine"`            // the user's value as it is stored, by which the page recognizes a save whose response was lost
}

// valueToSave returns the request's value, or the reason why it can't be saved.
func (c *session) valueToSave(q *request) ([]byte, error) {
	data, err := q.Value.bytes()
	if err != nil {
		return nil, err
	}
	if bad := checkSyntax(q.Syntax, data); bad != nil {
		return nil, failf(kindInvalid, "The syntax check failed: %s. Correct the value, or turn the syntax check off.", bad.Text)
	}
	if q.Key == "" {
		return nil, failf(kindInvalid, "The key is empty. Enter a key.")
	}
	if q.Stored != nil {
		if data, err = unformatted(*q.Stored, data); err != nil {
			return nil, err
		}
	}
	return data, c.mayChange(only(q.Key))
}

// unformatted returns an edit of formatted JSON in the layout of the stored value.
func unformatted(stored value, edited []byte) ([]byte, error) {
	original, err := stored.bytes()
	if err != nil {
		return nil, err
	}
	if !json.Valid(original) || !json.Valid(edited) {
		return nil, failf(kindInvalid, `Formatted text must be valid JSON. Correct the value, or discard the edit and select "As stored".`)
	}
	return []byte(unformatJSON(string(original), string(edited))), nil
}

// compareEdit compares a key's current state with the user's value. An equal value is no conflict: an earlier attempt
// with an unknown outcome may have written it.
func (c *session) compareEdit(q *request, current *mvccpb.KeyValue, data []byte) saved {
	result := saved{Current: c.recordOf(q.Key, current), Mine: valueOf(data)}
	if current == nil || !bytes.Equal(current.Value, data) {
		mine := changeset.Change{New: &changeset.Entry{Value: string(data)}}
		if current != nil {
			mine.Old = &changeset.Entry{Value: string(current.Value)}
		}
		result.Conflict, result.Lines = current.GetModRevision() != q.Seen, formattedLines(mine, editDiff)
	}
	return result
}

// planSave returns the diff that save would write.
func planSave(ctx context.Context, c *session, q *request) (any, error) {
	data, err := c.valueToSave(q)
	if err != nil {
		return nil, err
	}
	current, err := c.readKey(ctx, q.Key, 0)
	if err != nil {
		return nil, err
	}
	return c.compareEdit(q, current, data), nil
}

// save writes a value if the key's last change is still q.Seen, which is 0 for a new key. The key keeps its lease.
func save(ctx context.Context, c *session, q *request) (any, error) {
	data, err := c.valueToSave(q)
	if err != nil {
		return nil, err
	}
	var options []clientv3.OpOption
	if q.Seen != 0 {
		options = append(options, clientv3.WithIgnoreLease())
	}
	get := clientv3.OpGet(string(q.Key))
	put := clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut(string(q.Key), string(data), options...), get}, nil)
	r, err := c.commit(ctx, unchangedSince(q.Key, q.Seen), put, get)
	if is(err, rpctypes.ErrNoSpace) {
		return c.savedWhenFull(ctx, q.Key, data)
	} else if err != nil {
		return nil, err
	}
	response := r.Responses[0]
	if r.Succeeded {
		response = response.GetResponseTxn().Responses[1]
	}
	return c.compareEdit(q, first(response.GetResponseRange().Kvs), data), nil
}

// savedWhenFull reads the outcome of a save that failed for lack of space. etcd applies the write that exceeds the quota,
// and then reports failure.
func (c *session) savedWhenFull(ctx context.Context, k key, data []byte) (any, error) {
	current, err := c.readKey(ctx, k, 0)
	if err != nil {
		return nil, errUnknownOutcome
	}
	if current == nil || !bytes.Equal(current.Value, data) {
		return nil, rpctypes.ErrNoSpace
	}
	return saved{Current: c.recordOf(k, current), Mine: valueOf(data)}, nil
}

// outcome is the number of keys that a change affected, or that a deletion would affect.
type outcome struct {
	Count    int64 `json:"count"`
	Revision int64 `json:"revision"`
	Sample   []key `json:"sample,omitempty"` // the first keys of a plan
}

// deleteKey deletes a key if its last change is still q.Seen.
func deleteKey(ctx context.Context, c *session, q *request) (any, error) {
	return c.deleteUnchanged(ctx, only(q.Key), q.Seen)
}

// planDelete counts and names the keys that deletePrefix would delete.
func planDelete(ctx context.Context, c *session, q *request) (any, error) {
	if err := c.mayChange(under(q.Key)); err != nil {
		return nil, err
	}
	r, err := c.getSpan(ctx, under(q.Key), clientv3.WithKeysOnly(), clientv3.WithLimit(namesMax))
	if err != nil {
		return nil, err
	}
	plan := outcome{Count: r.Count, Revision: r.Header.Revision}
	for _, kv := range r.Kvs {
		plan.Sample = append(plan.Sample, key(kv.Key))
	}
	return plan, nil
}

// deletePrefix deletes the keys with a prefix, unless one was created or changed after the plan's revision q.Seen.
func deletePrefix(ctx context.Context, c *session, q *request) (any, error) {
	return c.deleteUnchanged(ctx, under(q.Key), q.Seen)
}

func (c *session) deleteUnchanged(ctx context.Context, s span, seen int64) (any, error) {
	if s.from == "" {
		return nil, failf(kindInvalid, "The console does not delete all keys at once. Choose a key or a folder.")
	}
	if err := c.mayChange(s); err != nil {
		return nil, err
	}
	from, to := s.wire()
	unchanged := clientv3.Compare(clientv3.ModRevision(from), "<", seen+1).WithRange(to)
	r, err := c.commit(ctx, unchanged, clientv3.OpDelete(from, clientv3.WithRange(to)))
	if err != nil {
		return nil, err
	}
	if !r.Succeeded {
		return nil, failf(kindConflict, "Nothing was deleted: %s changed after revision %d.", s, seen)
	}
	return outcome{Count: r.Responses[0].GetResponseDeleteRange().Deleted, Revision: r.Header.Revision}, nil
}
