// Package journal implements an append-only log of framed, checksummed records in a single
// file, with three operations: append, replay and compact. Payloads are opaque byte strings of
// 1 B to 16 MiB.
//
// # Format, version 1
//
// A file consists only of records; the first starts at offset 0. Integers are big-endian.
//
//	0        4        8                 8+length
//	├────────┼────────┼─────────────────┤├────────┼── …
//	│ length │ crc32c │ payload         ││ length │
//	└────────┴────────┴─────────────────┘└────────┴── …
//	0 < length ≤ 16 MiB, of the payload
//	crc32c (Castagnoli) of the four bytes of length, then of the payload
//
// There is no file header. A version number belongs in the first payload, which the reader must
// understand anyway. A length of 0 is invalid, so a run of zeros is never a record. Zeros from the
// end of a record to the end of the file are padding, which later appends overwrite. For a journal
// without a spare, Open takes padding for a torn tail.
//
// # Corruption
//
// An invalid record is classified by its position and by the rest of the file:
//
//	at offset 0                   corrupt
//	followed by a valid record    corrupt
//	otherwise                     a torn tail
//
// A torn tail results from a host crash or a short write. Open copies it to <path>.cut and
// truncates the file; a Reader ignores it, because the record may still be being written. For a
// corrupt file, the records before the corruption are returned, followed by a *CorruptError
// with the offset, and Open leaves the file unchanged. The first record is never treated as
// torn, because a journal without it would look new (a compacted journal may have only that
// record).
//
// The search for a following record tries every offset, in time independent of the lengths it
// finds; see resync.go. A torn record whose payload contains a complete record would mislead
// it. Text payloads cannot, because every valid length starts with a zero byte or is exactly 16
// MiB.
//
// # Writing
//
// The caller must ensure that only one goroutine in one process writes. Open removes any file
// left by an interrupted compaction.
//
//	Append     A single write(2). It either writes all records, or writes none
//	           and returns an error. If the process or host crashes during the
//	           call, some leading records may remain, so every prefix of a call
//	           must be a legal journal.
//	Compact    <path>.new ─ write ─ fsync ─ reserve ─ rename over <path> ─ fsync
//	           of the directory. An interruption at any point leaves either the
//	           old or the new journal intact.
//	Recycle    overwrite <path>.next ─ fsync ─ exchange it with <path> ─ fsync of
//	           the directory. It is as safe as Compact, and needs no free space.
//	HasSpace   Tries to reallocate the reserve and the spare.
//	Release    Frees both when nothing more will be written.
//
// # Full disks
//
// A disk can stay full for longer than any reserve lasts. But the state that a journal describes
// has a bounded size, so two files can hold it forever. Both own blocks beyond their size
// (fallocate with KEEP_SIZE):
//
//	<path>       ├─ records ─┤├── preallocated ──┤├──── reserve ────┤
//	<path>.next  ├─ room for a snapshot ─┤├── preallocated ──┤├──── reserve ────┤
//
// An append in Ordinary space first ensures that the whole reserve remains after it, and that the
// spare, <path>.next, is large enough; otherwise it returns ErrFull and changes nothing. The
// caller then has two ways to continue. An append in Reserve space skips those checks, and returns
// ErrFull only when the reserve is exhausted. Recycle refills the reserve: it writes a snapshot
// into the spare, and the two files trade places.
//
// Neither helps if the file system copies on write, or if it does not support fallocate; the two
// spaces then behave alike. Compact requires space for a new file and its reserve; otherwise it
// returns ErrFull and keeps the old journal.
//
// # Deliberately absent
//
// Locks, goroutines, buffered appends, an index, random access, and any interpretation of
// payloads.
package journal
