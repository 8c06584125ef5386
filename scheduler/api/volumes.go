package api

func (c *call) listVolumes() (any, error) {
	measure, err := c.boolParam("usage")
	if err != nil {
		return nil, err
	}
	if measure {
		return c.svc.MeasureVolumes(c.r.Context(), c.principal, c.query("job"))
	}
	return c.svc.Volumes(c.principal, c.query("job"))
}

func (c *call) removeVolume() (any, error) {
	abandon, err := c.boolParam("abandon")
	if err != nil {
		return nil, err
	}
	return c.svc.RemoveVolume(c.r.Context(), c.caller(), c.r.PathValue("id"), abandon)
}

func (c *call) useVolume() (any, error) {
	return c.svc.UseVolume(c.r.Context(), c.caller(), c.r.PathValue("id"))
}
