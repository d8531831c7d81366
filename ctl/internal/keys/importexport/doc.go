// Package importexport has the rules that "holdfast kv" and the console share: which keys an export has, where an import
// puts a file's keys, and which plans look like mistakes. Messages name options by their flags, and so do the console's
// dialogs.
package importexport
