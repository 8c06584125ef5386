package client

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
)

// maxStalledAttempts limits the consecutive responses without progress, unless logs are followed.
const maxStalledAttempts = 5

// logBufferSize lets one system call read most batches.
const logBufferSize = 256 << 10

// Logs calls handle for each batch of the merged logs of a job, until they end, ctx is done or
// handle returns an error. After a broken connection it resumes, on another node if necessary,
// without losing or repeating lines. Once it follows logs, it retries for as long as the scheduler
// is unavailable.
func (c *Client) Logs(ctx context.Context, key string, query v1.LogQuery, handle func(*v1.LogBatch) error) error {
	s := logStream{cursor: map[string]string{}, handle: handle}
	maps.Copy(s.cursor, query.Cursor)
	query.Cursor = s.cursor
	for n, warned := 0, false; ; n++ {
		resp, err := c.openLogs(ctx, key, query)
		switch code := StatusCode(err); {
		case err == nil:
			warned = false
			err = s.read(resp.Body)
			resp.Body.Close()
			if err == nil && !s.ended {
				c.leaveNode(resp.base)
			}
		case query.Follow && n > 0 && ctx.Err() == nil && (code == 0 || code >= http.StatusInternalServerError):
			if !warned {
				c.logf("%v; retrying until the scheduler is available", err)
			}
			warned, err = true, nil
		}
		switch {
		case s.ended || err != nil:
			return err
		case !query.Follow && s.stalled >= maxStalledAttempts:
			return fmt.Errorf("read logs from the scheduler: %w", io.ErrUnexpectedEOF)
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// openLogs returns the response to query.
func (c *Client) openLogs(ctx context.Context, key string, query v1.LogQuery) (*attempt, error) {
	payload, err := json.Marshal(query)
	if err != nil {
		return nil, fmt.Errorf("encode request: %w", err)
	}
	r := request{method: http.MethodPost, path: JobPath(key) + "/logs", header: c.header()}
	if query.Follow {
		r.header = c.followHeader()
	}
	r.header.Set("Content-Type", "application/json")
	return c.send(ctx, r, payload)
}

// logStream reads the batches of successive responses.
type logStream struct {
	handle  func(*v1.LogBatch) error
	cursor  map[string]string // after the last complete batch
	stalled int               // number of responses since the cursor last changed
	ended   bool
}

// read returns nil when the response ends or the connection breaks.
func (s *logStream) read(body io.Reader) error {
	s.stalled++
	var decoder logBatchDecoder
	for reader := bufio.NewReaderSize(body, logBufferSize); !s.ended; {
		line, readErr := reader.ReadString('\n')
		batch, err := decoder.decode(line)
		if err != nil && readErr != nil && (line == "" || line[0] == '{') { // the batch is incomplete
			return nil
		}
		if err != nil {
			return fmt.Errorf("decode logs: %w", err)
		}
		for key, value := range batch.Cursor {
			s.stalled = 0
			s.cursor[key] = value
			if value == "" {
				delete(s.cursor, key)
			}
		}
		s.ended = batch.End
		if err := s.handle(batch); err != nil {
			return err
		}
	}
	return nil
}
