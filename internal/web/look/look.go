// Package look holds the style sheet that Holdfast's pages and HTML reports share.
package look

import _ "embed" // the style sheet

// CSS defines the colors for light and dark mode as variables, the base font, and form controls. A page includes CSS
// before its own rules.
//
//go:embed look.css
var CSS string
