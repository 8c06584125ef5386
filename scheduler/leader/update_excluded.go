package leader

// A revision of a job with instances: all may exclude hosts on which the job runs. Unless it also adds
// hosts, their instances are removed as surplus, and pass without having tried it. So they are updated
// last: the canaries then run the revision, and a bad one is rolled back before any host is given up.

// splitExcluded separates the instances whose live task is on a host that the new revision excludes, with
// the serving ones last. It finds none unless the revision has instances: all. An instance that does not
// serve stays among the others if a host is left for it, so that it moves before a serving one stops.
func (p *updatePlanner) splitExcluded(instances []int) (others, excluded []int) {
	if !p.job.RunsEverywhere() {
		return instances, nil
	}
	need := needOf("", p.job.LatestConfig()) // without a group, the job's own tasks reach no limit
	var down, serving []int
	for _, i := range instances {
		switch t := p.servingTask(i); {
		case !t.IsLive() || p.pool.IsEligible(need, t.Agent):
			others = append(others, i)
		case p.serves[i]:
			serving = append(serving, i)
		default:
			down = append(down, i)
		}
	}
	need.Avoid = p.avoided.drained
	present, _ := p.state.CountPresent(p.job)
	claimed := present - len(down) - len(serving) // every other instance has an eligible host, or awaits one
	vacant := max(0, len(p.pool.Hosts(p.now, need))-claimed)
	moving := min(vacant, len(down))
	return append(others, down[:moving]...), append(down[moving:], serving...)
}
