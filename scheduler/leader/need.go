package leader

import (
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

func needOf(key fsm.Key, c *fsm.Config) place.Need {
	constraints, _ := place.Constraints(&c.Job) // they were validated when the job was created
	if c.Job.Everywhere {
		constraints = append(constraints, place.Constraint{Attribute: "host", AttributeConstraint: task.AttributeConstraint{Limit: 1}})
	}
	return place.Need{
		Group:       string(key),
		Role:        c.Job.Role,
		Resources:   resourcesOf(c),
		Ports:       c.Ports,
		FixedPorts:  c.Job.Task.Ports,
		Constraints: constraints,
		Pack:        c.Job.Placement == "pack",
	}
}

func resourcesOf(c *fsm.Config) place.Resources {
	limits := c.Job.Task.Limits()
	return place.Resources{CPU: limits.CPU, RAM: limits.RAM, Disk: limits.Disk, GPU: limits.GPU}
}

// storageNeed is needOf, including the volumes of the configuration.
func storageNeed(job fsm.Key, c *fsm.Config) place.Need {
	need := needOf(job, c)
	need.Reserve = c.HasStorage()
	need.Resources = resourcesWithStorage(c)
	return need
}

// resourcesWithStorage returns the resources of a task and its volumes.
func resourcesWithStorage(c *fsm.Config) place.Resources {
	resources := resourcesOf(c)
	resources.Disk += c.TotalStorage()
	return resources
}
