//go:build !crashpoints

package daemon

func crashHook() func(point string) { return nil }

func exitHook() {}
