package disk

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"
)

const (
	minVolumeAge = time.Second // a newer measurement is not repeated
	maxVolumeAge = time.Hour   // an older one is discarded
)

// VolumeSpace is a measurement of a volume, in bytes.
type VolumeSpace struct {
	Used      int64  `json:"used"`
	Available int64  `json:"available"`       // in its file system
	Error     string `json:"error,omitempty"` // why there is no measurement
}

// Free returns how much can be written before the volume reaches its size or its file system is full.
func (s VolumeSpace) Free(size int64) int64 { return max(0, min(size-s.Used, s.Available)) }

// VolumeMeter measures volumes on demand, with the throttled walk that measures sandboxes. A walk
// can take minutes, so it outlives the request that started it, and serves later ones. The zero value
// is ready for concurrent use.
type VolumeMeter struct {
	mu      sync.Mutex
	volumes map[string]*meteredVolume // by directory
}

type meteredVolume struct {
	used    int64
	err     error
	at      time.Time     // when the last walk ended
	walking chan struct{} // closed when the walk in progress ends; nil if there is none
}

// Measure returns the space of each directory. For a walk that is still in progress when ctx is done,
// it returns the previous result.
func (m *VolumeMeter) Measure(ctx context.Context, dirs []string) []VolumeSpace {
	volumes, walks := m.start(dirs)
	for _, done := range walks {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	spaces := make([]VolumeSpace, len(dirs))
	for i, v := range volumes {
		m.mu.Lock()
		used, err := v.used, v.err
		m.mu.Unlock()
		var space Space
		if err == nil {
			space, err = ReadSpace(dirs[i])
		}
		spaces[i] = VolumeSpace{Used: used, Available: space.Free}
		if err != nil {
			spaces[i] = VolumeSpace{Error: err.Error()}
		}
	}
	return spaces
}

// start starts the walks that are due, and returns all that are in progress for dirs.
func (m *VolumeMeter) start(dirs []string) (volumes []*meteredVolume, walks []chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.volumes == nil {
		m.volumes = map[string]*meteredVolume{}
	}
	maps.DeleteFunc(m.volumes, func(_ string, v *meteredVolume) bool { return v.walking == nil && time.Since(v.at) > maxVolumeAge })
	for _, dir := range dirs {
		if m.volumes[dir] == nil {
			m.volumes[dir] = &meteredVolume{err: errors.New("the first measurement is in progress")}
		}
		v := m.volumes[dir]
		if v.walking == nil && time.Since(v.at) >= minVolumeAge {
			v.walking = make(chan struct{})
			go m.walk(dir, v)
		}
		if v.walking != nil {
			walks = append(walks, v.walking)
		}
		volumes = append(volumes, v)
	}
	return volumes, walks
}

func (m *VolumeMeter) walk(dir string, v *meteredVolume) {
	usage, err := Measure(context.Background(), dir)
	if err == nil && usage.Partial() && usage.Files <= 1 { // nothing could be read
		err = errors.New(usage.FirstError)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	close(v.walking)
	*v = meteredVolume{used: usage.Bytes, err: err, at: time.Now()}
}
