// Package move takes jobs from Aurora's scheduler to Dewar's.
//
//	Aurora's /apibeta ──▶ Source ──▶ Job ──▶ a file of ours ──▶ Mover.Adopt
//
// A service moves from its first instance to its last: the job here grows by one, and when that
// instance serves, Aurora kills its own. Nothing is recorded. What Aurora still runs is what
// remains to be done, so a move that was interrupted at any point goes on when it is repeated.
//
// Aurora has no stream of events, so it is asked again while something is waited for.
package move
