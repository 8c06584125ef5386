package coordinator

import (
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// auroraBody returns the request as Aurora sends it: taskConfig is a ScheduledTask, task is
// CLUSTER/ROLE/ENV/NAME/INSTANCE, and forceMaintenanceCountdownMs is a string.
func (r *Request) auroraBody() map[string]any {
	body := map[string]any{"taskConfig": r.Aurora.SimpleJSON(), "task": r.instanceKey()}
	if !r.Deadline.IsZero() {
		body[countdownKey] = strconv.FormatInt(max(0, time.Until(r.Deadline).Milliseconds()), 10)
	}
	return body
}

// token matches a string in either kind of quotes, or an unquoted word.
var token = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[^\s{}\[\],:"']+`)

// quoteTokens turns every key and scalar of a response into a JSON string. Aurora's parser is
// lenient, so coordinators get away with True, single quotes and unquoted keys.
func quoteTokens(response []byte) []byte {
	return token.ReplaceAllFunc(response, func(t []byte) []byte {
		if t[0] == '"' {
			return t
		}
		quoted, _ := json.Marshal(strings.Trim(string(t), "'")) // encoding a string cannot fail
		return quoted
	})
}

// isAuroraTrue reports whether a value of a response that passed through quoteTokens is true.
func isAuroraTrue(value any) bool {
	text, _ := value.(string)
	return strings.EqualFold(text, "true")
}
