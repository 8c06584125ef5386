package jobutil

import v1 "github.com/dewarhq/dewar/scheduler/api/v1"

// InstancesThatAre returns the instances of a job that have a desired state.
func InstancesThatAre(status *v1.JobStatus, wanted string) (found []int) {
	for _, i := range status.Each {
		if i.Wanted == wanted {
			found = append(found, i.Instance)
		}
	}
	return found
}
