package health

import "encoding/json"

// ForcedStopsLabel is the key of a label on the terminal update of a task that was killed. Its value is a
// JSON array with a sentence for each process that did not exit in time, and got SIGKILL.
const ForcedStopsLabel = "dewar.forced_stops"

// maxForcedStops limits the sentences in a ForcedStopsLabel.
const maxForcedStops = 16

// EncodeForcedStops returns the value of ForcedStopsLabel.
func EncodeForcedStops(stops []string) string {
	data, _ := json.Marshal(boundForcedStops(stops)) // strings always encode
	return string(data)
}

// DecodeForcedStops parses the value of ForcedStopsLabel. It returns nil for an invalid one, which must not
// hold up the rest of a status update.
func DecodeForcedStops(value string) (stops []string) {
	if len(value) > maxEncodedBytes || json.Unmarshal([]byte(value), &stops) != nil {
		return nil
	}
	return boundForcedStops(stops)
}

func boundForcedStops(stops []string) (bounded []string) {
	for _, stop := range stops[:min(len(stops), maxForcedStops)] {
		bounded = append(bounded, truncate(stop))
	}
	return bounded
}

// WithForcedStops appends forced stops to the message of a task that was killed.
func WithForcedStops(message string, stops []string) string {
	for _, stop := range stops {
		message += "; forced stop: " + stop
	}
	return message
}
