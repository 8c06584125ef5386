# The accepted differences between the last release and the tree. Any other one fails make check.
#
# Entries are listed below the release that they apply to. Those of earlier releases have no
# effect, and can be deleted. An entry has these fields:
#
#   test       the directory and the name of a test: one of the release's own, or a comparison of
#              commands in this package
#   match      a regular expression for what that test prints about this difference, and no other
#
# It also has one of two reasons. Nothing else justifies a difference:
#
#   reworded   which sentence for people has changed
#   corrected  why the release's result was wrong

"6c57ece":
  - test: observer/daemon TestBrokenComesFirst
    match: '(?s)are not marked and listed first:.*<h1>[^\n]*is-unhealthy.*<h2>Processes.*?<tbody>\s*<tr class="broken"><td><a[^>]*>proxy<.*>fine<.*LAST ANSWER.*?<tbody>\s*<tr class="broken"><td>proxy/.*>fine/live<'
    reworded: The web UI heads a column LAST ANSWER, as "dewar status" does, instead of LAST RESULT.
  - test: test/released TestSameCommandsOnCluster
    match: '(?s)^dewar job (restart|scale|wait) [^\n]*\*.*\ntree: .*skipping \S+, which is stopped and has no tasks'
    corrected: A pattern started or awaited a job that was retired days before, and that 0.6 had forgotten by then.
  - test: test/released TestSameCommandsOnCluster
    match: '(?s)^dewar job scale www\S+ [1-9]\nrelease: status 5.*\ntree: .*warning: nothing of job \S+ runs'
    corrected: Scaling a stopped service failed, so a script for 0.6 that stops, scales and starts one left it down.
  - test: test/scheduler TestLocalUsesGivenToken
    match: 'DEWAR_TOKEN=for-another-cluster": exit status 0, want status 100'
    corrected: A token that a profile exports for another cluster made every change to "dewar local" fail.
  - test: observer/daemon TestPages
    match: '(?s)/tasks/hostile-1: got status 200.*web exited with status 3.*<span class="c1">red</span>.*/tasks/hostile-1/processes/web".*&lt;/script&gt; red</td>'
    reworded: The last output of a run is shown without its color codes, which used to leave a space behind.
  - test: test/scheduler TestChangesSurviveLeader
    match: timed out waiting for the end of an update
    corrected: A watch passed although the executor was silent, as on a dead host. This test's executor never responds, so each watch now takes three minutes longer.
