package soak

import (
	"hash/crc32"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"
)

// Rand chooses the faults of a test. It is safe for concurrent use.
type Rand struct{ *rand.Rand }

// NewRand returns a generator that depends on the test's name and on a seed, which it logs. As in
// the property tests, the seed is RAPID_SEED, or random if that is unset.
func NewRand(t testing.TB) Rand {
	t.Helper()
	seed, err := strconv.ParseUint(os.Getenv("RAPID_SEED"), 10, 64)
	if err != nil {
		seed = rand.Uint64()
	}
	t.Logf("RAPID_SEED=%d", seed)
	return Rand{rand.New(&lockedSource{source: rand.NewPCG(seed, uint64(crc32.ChecksumIEEE([]byte(t.Name()))))})}
}

// Duration returns a duration that is less than limit.
func (r Rand) Duration(limit time.Duration) time.Duration {
	return time.Duration(r.Int64N(int64(limit)))
}

type lockedSource struct {
	mu     sync.Mutex
	source rand.Source
}

func (s *lockedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Uint64()
}
