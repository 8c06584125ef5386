# The accepted differences between the last release and the tree. Any other one fails make check.
#
# Entries are listed below the release that they apply to. Those of earlier releases have no
# effect, and can be deleted. An entry has these fields:
#
#   test       the directory and the name of a test: one of the release's own, or a comparison of
#              commands in this package
#   match      a regular expression for what that test prints about this difference, and no other;
#              in a comparison of commands, it cannot match the output of the tree
#
# It also has one of two reasons. Nothing else justifies a difference:
#
#   reworded   which sentence for people has changed
#   corrected  why the release's result was wrong

"5649243":
  - test: test/released TestSameCommandsOnCluster
    match: '(?s)^dewar job revert .*(a revert deploys it again|\nrelease: status 0; started \[web\S+@broken-api).*\ntree: status 0; started \[\]'
    corrected: A revert without --to deployed a failed release that --atomic had undone.
  - test: cli TestScripts/why
    match: 'why.txt:8: no match for `\^w \+FAILED '
    reworded: the task list adds the last output to the cause of a failed task
  - test: test TestPages/health-checks.md
    match: 'ACTIVE: web was stopped after 0 because check (?s:.*)timed out waiting for a response; web was stopped after 0'
    reworded: the cause of a run that a check has stopped begins with that check
  - test: test/images TestShortTmpDir/role
    match: waiting for the link to be removed
    corrected: The path of a file that a task had left in TMPDIR dangled once the task had finished.
  - test: test/images TestShortTmpDir/ordinary
    match: waiting for the link to be removed
    corrected: The path of a file that a task had left in TMPDIR dangled once the task had finished.
  - test: cli TestStatusOnTerminal
    match: '31m  fetch-the-settings-of-all-services exited with status 7 .*want a red, truncated row'
    reworded: on a terminal, a cause that does not fit moves below its row instead of being cut
