package main

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/packaging/manual"
)

const (
	explorerPage = "explore.html"
	// unsearched begins a page that the search leaves out.
	unsearched = "---\nsearch: {exclude: true}\n---\n"
)

// pagesOf returns the generator's input files, by path. A Git host shows source files and folders, but a browser
// would download the former and may refuse the latter, so each one that is linked gets a page.
func pagesOf(files []manual.File) map[string]string {
	pages := map[string]string{}
	legend := legendOf(files)
	for _, f := range files {
		if !f.IsPage() {
			pages[sitePath(f.Path)] = string(f.Content)
			continue
		}
		text := f.Relink(func(target string) string { return linkTo(f.Path, addPage(pages, files, target)) })
		text = withLegend(withTabs(forGenerator(withKeywords(text))), legend)
		if f.Path == homePage {
			_, text, _ = strings.Cut(text, "\n") // the template has the heading
			text = "---\ntemplate: home.html\ntitle: Holdfast\n---\n" + text
		}
		pages[sitePath(f.Path)] = text
	}
	return pages
}

// addPage returns the page or image that shows target, and adds that page to pages unless the manual has it.
func addPage(pages map[string]string, files []manual.File, target string) string {
	if readme := find(files, path.Join(target, "README.md")); readme != nil {
		return readme.Path
	}
	f := find(files, target)
	switch {
	case f == nil:
		page := path.Join(target, "index.md")
		pages[sitePath(page)] = folderPage(pages, files, page)
		return page
	case slices.Contains([]string{".md", ".png", ".svg"}, path.Ext(target)):
		return target
	}
	pages[sitePath(target+".md")] = sourcePage(*f)
	return target + ".md"
}

func find(files []manual.File, name string) *manual.File {
	if i := slices.IndexFunc(files, func(f manual.File) bool { return f.Path == name }); i >= 0 {
		return &files[i]
	}
	return nil
}

func folderPage(pages map[string]string, files []manual.File, page string) string {
	folder := path.Dir(page) + "/"
	text := unsearched + "# `" + folder + "`\n\n"
	for _, f := range files {
		if name, ok := strings.CutPrefix(f.Path, folder); ok {
			text += fmt.Sprintf("- [`%s`](%s)\n", name, linkTo(page, addPage(pages, files, f.Path)))
		}
	}
	return text
}

func sourcePage(f manual.File) string {
	fence := "```"
	for strings.Contains(string(f.Content), fence) {
		fence += "`"
	}
	language := strings.NewReplacer(".mjs", "js", ".txt", "text", ".", "").Replace(path.Ext(f.Path))
	return fmt.Sprintf("%s# `%s`\n\n[The plain file](%s)\n\n%s%s\n%s\n%s\n",
		unsearched, f.Path, sitePath(path.Base(f.Path)), fence, language, strings.TrimRight(string(f.Content), "\n"), fence)
}

// sitePath renames hidden files and folders, such as .github, which generators and web servers leave out.
func sitePath(name string) string {
	return strings.ReplaceAll("/"+name, "/.", "/dot-")[1:]
}

// linkTo returns the relative link from a page to a target. Both are paths from the repository's root.
func linkTo(page, target string) string {
	return strings.Repeat("../", strings.Count(page, "/")) + sitePath(target)
}
