//go:build linux

package pull

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/dewarhq/dewar/task"
)

// Limits on one image. Its metadata is its indexes, manifest and configuration.
const (
	maxMetadataSize      = 16 << 20 // bytes, in total
	maxMetadataValues    = 100_000  // JSON values, in total
	maxMetadataDocuments = 100
	maxLayers            = 1000
	maxUserFileSize      = 8 << 20 // of /etc/passwd and of /etc/group
	maxUserFileLines     = 100_000
)

var errMetadataTooLarge = errors.New("image metadata is too large")

// metadataBudget counts the metadata of one image before the library parses it.
type metadataBudget struct {
	mu                      sync.Mutex
	size, values, documents int
}

// read reads a JSON document. The error wraps errMetadataTooLarge if it exceeds the budget.
func (b *metadataBudget) read(in io.Reader) ([]byte, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	data, err := io.ReadAll(io.LimitReader(in, int64(maxMetadataSize-b.size+1)))
	if err != nil {
		return nil, err
	}
	values, _ := task.MeasureJSON(data)
	b.size += len(data)
	b.values += values
	b.documents++
	switch {
	case b.size > maxMetadataSize:
		return nil, fmt.Errorf("%w: more than %d MiB", errMetadataTooLarge, maxMetadataSize>>20)
	case b.values > maxMetadataValues:
		return nil, fmt.Errorf("%w: more than %d JSON values", errMetadataTooLarge, maxMetadataValues)
	case b.documents > maxMetadataDocuments:
		return nil, fmt.Errorf("%w: more than %d documents", errMetadataTooLarge, maxMetadataDocuments)
	}
	return data, nil
}

// readUserFile reads an image's /etc/passwd or /etc/group.
func readUserFile(path string, in io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(in, maxUserFileSize+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxUserFileSize || bytes.Count(data, []byte("\n")) > maxUserFileLines {
		return nil, fmt.Errorf("%s is too large (limit %d MiB and %d lines)", path, maxUserFileSize>>20, maxUserFileLines)
	}
	return data, nil
}
