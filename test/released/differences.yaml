# The ways in which the tree behaves differently from the last release. Any other one fails make check.
#
# An entry has exactly one reason:
#
#   step          words that occur in exactly one table row of the changelog's newest entry
#   reworded      which message for people has changed; it excuses no exit status
#   undocumented  the name that the test relies on, which the release's manual must not show
#
# It lists its effects in one or both of these ways:
#
#   edits         take the upgrade step in the release's tests, which then have to pass; require step
#     file        a path or a glob in the release
#     old, new    the text to replace wherever it occurs, and its replacement
#   failures      let a test fail
#     test        its directory and its name, with the subtest
#     match       a regular expression for what it prints about this difference, and about no other
#
# Prefer edits: a Go test may stop at a declared failure, and then checks nothing further.

- step: has a `max-log-format` below 12
  edits:
    - {file: test/scheduler/going_back_test.go, old: programs.LastRelease().LogFormat, new: "12"}
  failures:
    - {test: test/scheduler TestStoredJobStaysOpen, match: 'invalid --max-log-format 11'}
