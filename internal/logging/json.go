package logging

import (
	"bytes"
	"context"
	"log/slog"
)

// appendJSON appends a sanitized copy of a record, in the format of slog.JSONHandler.
func (h *handler) appendJSON(line []byte, r *slog.Record) []byte {
	sanitized := slog.NewRecord(r.Time, r.Level, sanitize(r.Message), 0)
	sanitized.AddAttrs(h.attrs...)
	for a := range r.Attrs {
		sanitized.AddAttrs(sanitizeAttr(h.group, a))
	}
	buffer := bytes.NewBuffer(line)
	_ = slog.NewJSONHandler(buffer, nil).Handle(context.Background(), sanitized) // writing to a buffer cannot fail
	return buffer.Bytes()
}

// sanitizeAttr prefixes the key with group, and converts any value but an integer or a boolean to a
// string. Strings are sanitized although JSON would escape a newline, because "jq -r" would print it.
func sanitizeAttr(group string, a slog.Attr) slog.Attr {
	key := sanitize(group + a.Key)
	value := a.Value.Resolve()
	switch value.Kind() {
	case slog.KindInt64, slog.KindUint64, slog.KindBool:
		return slog.Attr{Key: key, Value: value}
	}
	if a.Key == Stack {
		return slog.String(key, sanitizeLines(value.String()))
	}
	return slog.String(key, sanitize(value.String()))
}
