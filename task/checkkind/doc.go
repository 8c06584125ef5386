// Package checkkind tells the kinds of checks apart for the views and the deployments, so that they do not
// each repeat the list. Its test fails if task.Check gains a kind that TargetOf does not know.
package checkkind
