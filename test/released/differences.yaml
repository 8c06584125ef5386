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

"320d7da":
  - test: cli TestScripts/deploy
    match: 'deploy\.txt:\d+: no match for `the deployment failed and was undone\$`'
    reworded: The last line of a failed deployment on a host continues with its cause.
  - test: cli TestScripts/url_passwords
    match: 'url_passwords\.txt:\d+: grep -q "why":"\.\*redis://:QQQQ@r2/0 '
    corrected: A notification command got the passwords in the URLs that "dewar why" quotes.
  - test: observer/daemon TestUIShowsCauseOfUndo
    match: 'the deployment was undone: web exited with status 7'
    reworded: A first deployment has "failed". It has undone nothing.
  - test: test TestPages/deploy-to-one-host.md
    match: 'dewar: the deployment failed and was undone; the new task did not become ready: '
    reworded: The last line of a failed deployment on a host continues with its cause.
  - test: test/scheduler TestJobRunPrintsLogOfFailure
    match: 'does not contain "\\n  \| p: starting\\n  \| p: no such table\\n"'
    reworded: The log precedes the final error of "job run", without the line that this error quotes.
  - test: test/scheduler TestReportsOfJobs
    match: 'does not contain "\\"\\n  \| worker: no queue\\n  \| web: GET\\n"'
    reworded: The log precedes the final error of "job run", without the line that this error quotes.
