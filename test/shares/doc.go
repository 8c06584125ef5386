// Package shares tests how cpu, cpu_hard, cpuset, nice and io divide CPUs and disks between the
// tasks of dewar run, and between the processes of a task.
package shares
