package fileformat

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// choose returns the document with a number from 1, or the only document if the number is 0. It drops the warnings
// about other documents, except for a missed separator, which changes the numbers.
func (r *reader) choose(documents []*yaml.Node, number int) (*yaml.Node, error) {
	switch n := len(documents); {
	case n == 0:
		return nil, errNoKeys
	case n > documentsMax:
		return nil, errorAt(documents[documentsMax], "the file has more than %d documents, the limit: split it", documentsMax)
	case number == 0 && n > 1:
		return nil, fmt.Errorf("the file has %d documents: %s. Choose one with --document N, or store the file under one key with --whole KEY", n, listDocuments(documents))
	case number < 0 || number > n:
		return nil, fmt.Errorf("the file has no document %d: choose from %s", number, listDocuments(documents))
	}
	i := max(number-1, 0)
	r.Warnings = slices.DeleteFunc(r.Warnings, func(w Warning) bool {
		return !strings.HasSuffix(w.Cause, missedSeparator) && (w.Line < documents[i].Line || i+1 < len(documents) && w.Line >= documents[i+1].Line)
	})
	return documents[i], nil
}

// documentsListed bounds the documents in a message.
const documentsListed = 20

func listDocuments(documents []*yaml.Node) string {
	var list []string
	for i, root := range documents[:min(len(documents), documentsListed)] {
		text := fmt.Sprintf("%d (line %d", i+1, root.Line)
		for _, name := range []string{"spring.config.activate.on-profile", "spring.profiles"} {
			if profile := setting(root, name); profile != "" {
				text += ", profile " + shown(profile)
			}
		}
		list = append(list, text+")")
	}
	if len(documents) > documentsListed {
		list = append(list, "...")
	}
	return strings.Join(list, ", ")
}

// setting returns the scalar with a dotted name, any part of which can be nested, or "".
func setting(n *yaml.Node, name string) string {
	for i := range len(name) {
		if name[i] != '.' {
			continue
		}
		if inner := child(n, name[:i]); inner != nil {
			if value := setting(inner, name[i+1:]); value != "" {
				return value
			}
		}
	}
	if value := child(n, name); value != nil && value.Kind == yaml.ScalarNode {
		return value.Value
	}
	return ""
}
