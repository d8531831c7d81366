// Package status implements "holdfast status" and "holdfast health", and the survey of a cluster that doctor,
// "member replace" and the console share with them.
//
// A [Surveyor] queries every member, and fills one [Row] for each (survey*.go). The functions of judge*.go then derive
// each row's state and next step. command.go and table.go print the rows, and a [Monitor] repeats the survey for the
// console.
package status
