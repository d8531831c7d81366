// Package browser tests Holdfast's HTML pages in a real browser, including keyboard navigation and small screens. It is
// a separate module, to keep the browser driver out of the main module's dependencies. `make test-browser` runs it, and checks
// the pages' scripts with eslint and TypeScript.
package browser
