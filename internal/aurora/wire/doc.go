// Package wire has jobs and tasks as Aurora's programs send them to each other, and
// translates them into ours.
//
// The types have the numbers of their fields in Aurora's api.thrift as tags, by which
// package codec works with any of Thrift's protocols. Their fields have Aurora's names,
// so encoding/json reads into them what Aurora answers at /apibeta.
//
// There are two translations. [JobConfiguration.JSON] gives a whole job to task/file.
// [AssignedTask.Assignment] is for the executor, which is too small to link that package.
// A test holds both to the same result.
package wire
