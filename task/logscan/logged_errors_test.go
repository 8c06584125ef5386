package logscan

import (
	"strings"
	"testing"
)

// The logs are those of Tomcat 10.1.60 and Rust 1.95, with fewer lines.
func TestLastError(t *testing.T) {
	const exception = `SEVERE: Exception sending context initialized event to listener instance of class [Boot]
java.lang.IllegalStateException: API_KEY is not set
	at Boot.contextInitialized(Boot.java:3)

Jan 03, 2027 4:28:38 PM org.apache.catalina.core.StandardContext startInternal
`
	const summary = "SEVERE: Context [/app] startup failed due to previous errors"
	for log, want := range map[string]string{
		exception + summary:             "java.lang.IllegalStateException: API_KEY is not set",
		exception + "SEVERE: no socket": "SEVERE: no socket",
		summary:                         summary,
		"thread 'worker' (7) panicked at src/main.rs:6:24:\ncannot reach db7\nserved": "cannot reach db7",
	} {
		lines := strings.Split(log, "\n")
		if got := lastError(lines); got == nil || lines[got[len(got)-1]] != want {
			t.Errorf("got the lines %d of\n%s\nwant %q", got, log, want)
		}
	}
	if got := lastError([]string{"served"}); got != nil {
		t.Errorf("got the lines %d of a log without errors", got)
	}
}
