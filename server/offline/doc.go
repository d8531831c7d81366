// Package offline has the operations on the data of a member that isn't running. Operators' commands call most of them,
// and the server calls [Startup] before it opens the data. Every operation that replaces data builds the new data beside
// the old data, and then sets the old data aside, so a crash leaves one or the other.
//
// # Files by subject
//
//   - Import and restore: import.go and restore.go, which share install.go and install_marker.go; rehearse.go (a dry
//     run), import_backlog.go (writes that etcd's database lacks), revision.go (where revisions continue).
//   - Recovery by an operator: find_data.go and check_data.go (inspect a stopped member), recover.go (continue after a
//     lost quorum), salvage.go (write the intact data to a file), clone.go (make a separate cluster from a copy).
//     Package member/recovery decides a member's automatic recovery.
//   - Before a start: startup.go; for the folder "member", member_folder.go and member_folder_advice.go.
//
// # Subpackages
//
//	datadir      the layout: the folder "member", the move from the older layout, and etcd's files
//	interchange  etcd's database file
//	setaside     the list of set-aside data, and its deletion
package offline
