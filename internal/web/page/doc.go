// Package page renders the results of benchmarks and experiments as one self-contained HTML file, without scripts or network access.
//
// A Page is plain data: text, tables and two kinds of plot, Lines for curves and Bars for comparing cases. All text is
// escaped. Plots are SVG with horizontal positions in percent, so that text keeps its size on any screen width. WriteSVG
// writes a plot as a separate file, and a Table can also be written as Markdown or plain text.
package page
