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

"320d7da": []
