// Package keys has no code. It groups the packages behind the commands that read and change keys:
//
//	keycmd        the everyday commands: put, get, ls, del, edit, txn, watch, env and compaction
//	kvcmd         the commands below "holdfast kv": history, diff, rollback, export, import, cp and mv
//	safeguard     the confirmations and undo commands that both sets of commands share
//	changeset     reads history, plans the changes of many keys, and applies them by compare-and-swap
//	importexport  maps a file's entries to keys and back, and detects plans that look like mistakes
//	fileformat    reads and writes JSON, YAML, TOML, .env and .properties files
//
// The console uses the last three packages too, so they have no flags and print nothing.
package keys
