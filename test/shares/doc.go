// Package shares tests how cpu, cpu_hard and nice divide CPU time between the tasks of dewar run,
// and between the processes of a task.
package shares
