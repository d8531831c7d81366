// Package suggest finds the closest match for a mistyped name.
package suggest

import (
	"fmt"
	"strings"
	"unicode"
)

// DidYouMean proposes the nearest of some names, "" if none is near. A name that was
// cut off is near, too, if only one begins so. The answer is for the end of a message:
// " (did you mean --name?)", with the prefix before the name.
func DidYouMean(name string, names []string, prefix string) string {
	best, distance := "", 0
	longer, longerNames := "", 0
	wanted := letters(name)
	for _, n := range names {
		if d := editDistance(wanted, letters(n)); best == "" || d < distance {
			best, distance = n, d
		}
		if strings.HasPrefix(letters(n), wanted) {
			longer = n
			longerNames++
		}
	}
	switch {
	case len(wanted) < 4:
		return ""
	case distance <= len(wanted)/5+1 && best != "":
	case longerNames == 1:
		best = longer
	default:
		return ""
	}
	return fmt.Sprintf(" (did you mean %s%s?)", prefix, best)
}

// letters normalizes a name by dropping case, dashes and underscores.
func letters(name string) string {
	return strings.Map(func(r rune) rune {
		if r == '-' || r == '_' {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

// editDistance counts the letters to insert, delete or replace to make b of a;
// two neighbours that changed places count once.
func editDistance(a, b string) int {
	rows := make([][]int, len(a)+1)
	for i := range rows {
		rows[i] = make([]int, len(b)+1)
		rows[i][0] = i
	}
	for j := range rows[0] {
		rows[0][j] = j
	}
	for i := 1; i <= len(a); i++ {
		for j := 1; j <= len(b); j++ {
			replaced := rows[i-1][j-1]
			if a[i-1] != b[j-1] {
				replaced++
			}
			rows[i][j] = min(rows[i-1][j]+1, rows[i][j-1]+1, replaced)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				rows[i][j] = min(rows[i][j], rows[i-2][j-2]+1)
			}
		}
	}
	return rows[len(a)][len(b)]
}
