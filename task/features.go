package task

import (
	"slices"

	"github.com/dewarhq/dewar/internal/since"
)

// FeaturesAfter names, for display, the features of the job that an executor lacks if it reads
// assignments only up to a format version.
func (j *Job) FeaturesAfter(version int) []string {
	assigned := Job{Task: j.Task.withoutImplied(), ShutdownDelay: j.ShutdownDelay, RestartBudget: j.RestartBudget}
	features := since.FieldsAfter(&assigned, version)
	if version < userGroupVersion && j.Task.namesGroup("") {
		features = append(features, "a user with a group")
	}
	if version < ephemeralDependencyVersion && j.Task.dependsOnEphemeral() {
		features = append(features, "a dependency on an ephemeral process")
	}
	data, _ := Assignment{Task: j.Task}.Encode() // a task that cannot be assigned has no variables
	templates, _ := ReadAssignment(data)
	for _, variable := range templates.HostVariables() {
		if version < variableVersion(variable) {
			features = append(features, "{{"+variable+"}}")
		}
	}
	slices.Sort(features)
	return slices.Compact(features)
}
