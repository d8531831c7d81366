package main

import (
	"strconv"
	"strings"
	"unicode"

	"github.com/holdfast-db/holdfast/internal/reason"
)

// visible returns text from a member as it can be shown on a terminal: characters that would do something there are
// written as Go writes them.
func visible(text string) string {
	if strings.IndexFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) < 0 {
		return text
	}
	text = strconv.Quote(text)
	return text[1 : len(text)-1]
}

func plainWord(word string) bool {
	return word != "" && strings.IndexFunc(word, func(r rune) bool {
		letter := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9'
		return !letter && !strings.ContainsRune("-_./:=,@%+", r)
	}) < 0
}

// quoted is a word for a shell.
func quoted(word string) string { return reason.ShellWord(word) }

// assigned is what stands behind NAME= for a shell, in double quotes if it can, as etcdctl has it.
func assigned(word string) string {
	if plainWord(word) {
		return `"` + word + `"`
	}
	return quoted(word)
}

// indented indents all lines of text but the first.
func indented(text string, columns int) string {
	return strings.ReplaceAll(text, "\n", "\n"+strings.Repeat(" ", columns))
}
