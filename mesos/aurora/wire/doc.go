// Package wire defines the jobs and tasks that Aurora's programs exchange, and translates them
// into Dewar's.
//
// The struct tags hold the field IDs of Aurora's api.thrift, which package codec uses for any
// Thrift protocol. The fields have Aurora's names, so encoding/json can decode responses from
// Aurora's /apibeta into them.
//
// There are two translations. [JobConfiguration.JSON] produces a whole job for task/file.
// [AssignedTask.Assignment] is for the executor, which must stay too small to link that
// package. A test checks that both give the same result.
package wire
