package main

import (
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

//go:embed search.js
var searchWorker []byte

var (
	keywordComment = regexp.MustCompile(`^<!-- search: (.+) -->\n*$`)
	// keywordParagraph matches such a comment in the form in which it reaches the generator's index.
	keywordParagraph = regexp.MustCompile(`<p>search-keywords: (.*?)</p> ?`)
)

// withKeywords turns each <!-- search: … --> into a hidden paragraph, because the generator doesn't index comments.
func withKeywords(page string) string {
	blocks := blocksOf(page)
	for i, b := range blocks {
		if m := keywordComment.FindStringSubmatch(b); m != nil {
			blocks[i] = "\n<p hidden>search-keywords: " + html.EscapeString(m[1]) + "</p>\n\n"
		}
	}
	return strings.Join(blocks, "")
}

// index is the generator's search index. It has an item for each heading. Keywords and Weight are additions for search.js.
type index struct {
	Config json.RawMessage `json:"config"`
	Items  []indexItem     `json:"items"`
}

type indexItem struct {
	Location string   `json:"location"`
	Title    string   `json:"title"`
	Path     []string `json:"path"`
	Text     string   `json:"text"`
	Keywords string   `json:"keywords"`
	Weight   float64  `json:"weight"`
}

// replaceSearch completes the index, and puts search.js in the place of the theme's worker. The theme's search box stays.
func replaceSearch(site string) error {
	workers, _ := filepath.Glob(filepath.Join(site, "assets/javascripts/workers/search.*.js"))
	if len(workers) != 1 {
		return fmt.Errorf("the theme has %d search workers, not 1: adapt search.go and search.js to this version of the generator", len(workers))
	}
	text, err := os.ReadFile(filepath.Join(site, "search.json"))
	if err != nil {
		return err
	}
	var all index
	if err := json.Unmarshal(text, &all); err != nil {
		return err
	}
	for i := range all.Items {
		all.Items[i].complete()
	}
	var out strings.Builder
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(all); err != nil {
		return err
	}
	return errors.Join(
		writeFile(workers[0], searchWorker),
		writeFile(filepath.Join(site, "search.json"), []byte(out.String())),
		writeFile(filepath.Join(site, "search.js"), []byte("var __index = "+out.String()))) // for pages opened from disk
}

func (item *indexItem) complete() {
	if m := keywordParagraph.FindStringSubmatch(item.Text); m != nil {
		item.Keywords, item.Text = m[1], strings.Replace(item.Text, m[0], "", 1)
	}
	item.Weight = weightOf(item.Location)
}

// weightOf ranks the guide above the reference and the laboratory, and those above the pages for contributors.
func weightOf(location string) float64 {
	folder, _ := path.Split(location)
	switch {
	case folder == "docs/" || folder == "docs/uses/" || strings.HasPrefix(location, "index.html"):
		return 1
	case strings.HasPrefix(folder, "docs/"):
		return 0.7
	}
	return 0.5
}
