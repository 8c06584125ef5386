// Package timing orders times and deadlines for the scheduler's state and leader. State.Apply uses it, so a change
// of its results would change the replay of stored logs.
package timing
