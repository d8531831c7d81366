package console

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/fileformat"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/importexport"
)

// exportedFile is a file for the browser to save.
type exportedFile struct {
	Content  []byte   `json:"content"`
	Count    int      `json:"count"` // of the keys
	Revision int64    `json:"revision"`
	Notes    []string `json:"notes"`
}

// exportPrefix is "holdfast kv export". The file is held in memory, so it has the limits of an import.
func exportPrefix(ctx context.Context, c *session, q *request) (any, error) {
	if err := c.mayRead(under(q.Key)); err != nil {
		return nil, err
	}
	var content bytes.Buffer
	o := importexport.Export{Prefix: string(q.Key), Format: q.Format, Revision: q.Revision, Leased: q.Leased, Nested: q.Nested}
	w := o.NewWriter(&content)
	if w == nil {
		return nil, failf(kindInvalid, "The format %q is unknown. Use json, yaml, env, properties or toml.", q.Format)
	}
	checkSize := func(int) error {
		if w.Importable() {
			return nil
		}
		return failf(kindRefused, "The console exports at most %s. Choose a smaller folder, or use holdfast kv export.", importexport.Limit)
	}
	done, err := o.Run(ctx, c.store(), w, checkSize)
	if errors.As(err, new(*fileformat.UnfitError)) {
		return nil, failf(kindInvalid, "This format can't hold the keys: %v.", err)
	} else if err != nil {
		return nil, err
	}
	var notes strings.Builder
	done.PrintNotes(&notes)
	return exportedFile{content.Bytes(), done.Keys, done.Revision, linesIn(&notes)}, checkSize(done.Keys)
}

func linesIn(b *strings.Builder) []string {
	return slices.AppendSeq([]string{}, strings.FieldsFuncSeq(b.String(), func(r rune) bool { return r == '\n' }))
}

// upload is a file to import, with its keys in their places.
type upload struct {
	options importexport.Import
	target  importexport.Target
	notes   strings.Builder
}

// readUpload parses the request's file as "holdfast kv import" does. An empty q.Key selects an export's own prefix.
func readUpload(q *request) (*upload, error) {
	u := &upload{options: importexport.Import{
		Prefix: string(q.Key), HasPrefix: q.Key != "", Separator: "/", Prune: q.Prune, Leased: q.Leased,
		Format: cmp.Or(fileformat.Format(q.Parser), fileformat.Auto), Document: q.Document, Whole: string(q.Whole),
	}}
	if q.Strip != nil {
		u.options.Strip, u.options.HasStrip = string(*q.Strip), true
	}
	switch {
	case !slices.Contains(fileformat.Formats, u.options.Format):
		return nil, failf(kindInvalid, "The format %q is unknown. Choose one from the list.", q.Parser)
	case q.Whole != "" && q.Prune:
		return nil, failf(kindInvalid, "--whole writes one key, so --prune would delete all others. Clear one of the two options.")
	}
	file, err := u.options.Parse(&u.notes, q.Name, q.Content)
	if err == nil {
		u.target, err = u.options.Place(&u.notes, file)
	}
	if errors.Is(err, importexport.ErrPruneAll) {
		err = importexport.ErrPruneAll // without the advice to pass --all, which the page doesn't offer
	}
	if err != nil {
		return nil, failf(kindInvalid, "%s can't be imported: %v.", changeset.Text(q.Name), err)
	}
	if o := &u.options; file.Prefix != "" && o.Prefix != o.Strip {
		fmt.Fprintf(&u.notes, "The file is an export of %s, and its keys go to another folder: %q replaces %q in their names.\n",
			changeset.Text(file.Prefix), o.Prefix, o.Strip)
	}
	return u, nil
}

// plan plans the import from the state at a revision (0: the current one).
func (u *upload) plan(ctx context.Context, c *session, at int64) (*changeset.Plan, error) {
	for _, pruned := range u.target.Keys {
		if err := c.mayPrune(ctx, under(key(pruned.Key))); err != nil {
			return nil, err
		}
	}
	p, err := u.options.Plan(ctx, c.store(), u.target, at)
	if at > 0 && err != nil && failureOf(err).Kind == kindRevision {
		return nil, failf(kindConflict, "This attempt wrote nothing: the revision of the preview, %d, is no longer stored.", at)
	} else if err != nil {
		return nil, err
	}
	for _, change := range p.Changes {
		if err := c.mayChange(only(key(change.Key))); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// mayPrune also refuses a prefix with too many keys, before a plan holds them all in memory.
func (c *session) mayPrune(ctx context.Context, s span) error {
	if err := c.mayChange(s); err != nil {
		return err
	}
	r, err := c.getSpan(ctx, s, clientv3.WithCountOnly())
	if err == nil && r.Count > fileformat.KeysMax {
		return failf(kindRefused, "The prefix has %d keys, and the console prunes a prefix with at most %d. Check the prefix, or use holdfast kv import.", r.Count, fileformat.KeysMax)
	}
	return err
}

// importPreview is an import that the user has yet to confirm.
type importPreview struct {
	preview
	Unchanged int      `json:"unchanged"` // keys
	Notes     []string `json:"notes"`     // about the file
	Hazards   []string `json:"hazards"`   // for which the command asks before it writes
}

func planImport(ctx context.Context, c *session, q *request) (any, error) {
	u, err := readUpload(q)
	if err != nil {
		return nil, err
	}
	p, err := u.plan(ctx, c, 0)
	if err != nil {
		return nil, err
	}
	if n := len(importexport.Deletions(p.Changes)); n > namesMax { // the preview must name every deleted key
		return nil, failf(kindRefused, "The import would delete %d keys, and the console deletes at most %d. Check the prefix, or use holdfast kv import.", n, namesMax)
	}
	return importPreview{previewOf(p), p.Unchanged, linesIn(&u.notes), append([]string{}, u.target.Hazards(p, false)...)}, nil
}

// importFile applies the plan that was previewed at revision q.Seen.
func importFile(ctx context.Context, c *session, q *request) (any, error) {
	u, err := readUpload(q)
	if err != nil {
		return nil, err
	}
	return c.applyPreviewed(ctx, q, planWords{"import", "imported", "the file"}, func(at int64) (*changeset.Plan, error) { return u.plan(ctx, c, at) })
}
