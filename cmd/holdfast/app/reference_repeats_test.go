package app

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// repeats lists the commands that have each paragraph and each row of a table of flags, in the page's order.
// A command's help must be complete by itself, but the page has a shared text at the first command, and links from the others.
type repeats map[string][]*cobra.Command

// subjects names the paragraphs that the page has once, by their first words. A link needs a subject, so that the reader
// can decide whether to follow it.
var subjects = map[string]string{
	"In JSON, a key or value that isn't":  "the JSON fields of binary data and leases",
	"A POINT is a revision":               "the forms of a POINT",
	"A --pattern matches whole keys":      "the syntax of `--pattern`",
	"All changes are one transaction":     "the transaction and its limits",
	"The command names the keys and asks": "the confirmation of deletions",
	"Keys with a lease are left alone":    "keys with leases",
	"NEW must not exist":                  "existing keys, leases",
	"OLD and NEW are whole keys":          "names that end with a slash",
	"To copy all keys with a prefix":      "the renaming of a prefix",
	"The data comes from the first of":    "the choice of a member, with and without a quorum",
}

// TestSubjectsAreShared finds the subjects that a change to a help text has left behind.
func TestSubjectsAreShared(t *testing.T) {
	shared := map[string]bool{}
	for text, commands := range findRepeats(subcommands(newRoot()), nil) {
		if len(commands) > 1 {
			shared[subjectOf(text)] = true
		}
	}
	for start, subject := range subjects {
		if !shared[subject] {
			t.Errorf("no two commands share a paragraph that begins with %q; correct or remove its subject", start)
		}
	}
}

func findRepeats(commands []*cobra.Command, connectionRows []string) repeats {
	r := repeats{}
	for _, cmd := range slices.DeleteFunc(slices.Clone(commands), inLaboratory) {
		rows, _ := ownFlagRows(cmd, connectionRows)
		for _, text := range append(rows, paragraphs(cmd)...) {
			r[text] = append(r[text], cmd)
		}
	}
	return r
}

// subjectOf returns "" for a paragraph that every command repeats.
func subjectOf(paragraph string) string {
	for start, subject := range subjects {
		if strings.HasPrefix(paragraph, start) {
			return subject
		}
	}
	return ""
}

// linkParagraphs omits the paragraphs that an earlier command has, and returns a sentence with a link to each such command.
func (r repeats) linkParagraphs(cmd *cobra.Command) (kept, sentences []string) {
	var sources []*cobra.Command
	described := map[*cobra.Command][]string{}
	for _, paragraph := range paragraphs(cmd) {
		source := r[paragraph][0]
		subject := subjectOf(paragraph)
		if source == cmd || subject == "" {
			kept = append(kept, paragraph)
			continue
		}
		if !slices.Contains(sources, source) {
			sources = append(sources, source)
		}
		described[source] = append(described[source], subject)
	}
	for _, source := range sources {
		name := strings.TrimPrefix(source.CommandPath(), "holdfast ")
		sentences = append(sentences, fmt.Sprintf("See [`%s`](%s) for %s.", name, anchor(source), enumerate(described[source])))
	}
	return kept, sentences
}

// A few short rows are easier to read again than to look up, so a command repeats rows within both of these limits.
const (
	repeatsMax       = 3  // commands that have the row
	repeatedWordsMax = 30 // words of all rows that the command shares with one earlier command
)

// linkFlags replaces the rows that an earlier command describes by links to that command.
func (r repeats) linkFlags(cmd *cobra.Command, rows []string) (kept, links []string) {
	words := map[*cobra.Command]int{}
	for _, row := range rows {
		words[r[row][0]] += len(strings.Fields(strings.ReplaceAll(row, "|", "")))
	}
	for _, row := range rows {
		source := r[row][0]
		if source == cmd || len(r[row]) <= repeatsMax && words[source] <= repeatedWordsMax {
			kept = append(kept, row)
			continue
		}
		links = append(links, fmt.Sprintf("[`%s`](%s)", flagName.FindString(row), anchor(source)))
	}
	return kept, links
}
