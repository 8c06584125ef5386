package mesostest

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"testing"
)

// SetQuota replaces the limits of a role, such as {"cpus": 4, "mem": 512}, even if the role already
// consumes more. Nil removes them.
func SetQuota(t testing.TB, client *http.Client, masterURL, role string, limits map[string]float64) {
	t.Helper()
	type object = map[string]any
	scalars := object{}
	for name, limit := range limits {
		scalars[name] = object{"value": limit}
	}
	configs := []object{{"role": role, "limits": scalars}}
	call, err := json.Marshal(object{"type": "UPDATE_QUOTA", "update_quota": object{"force": true, "quota_configs": configs}})
	if err != nil {
		t.Fatal(err)
	}
	resp, err := client.Post(masterURL+"/api/v1", "application/json", bytes.NewReader(call))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		message, _ := io.ReadAll(resp.Body) // the status alone is also an explanation
		t.Fatalf("set the quota of %s: %s: %s", role, resp.Status, message)
	}
}
