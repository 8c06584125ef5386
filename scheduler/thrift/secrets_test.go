package thrift

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/mesos/aurora/codec"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
)

// The original of a job has parts that its translation lacks. Each case has one secret, so
// that none is hidden only because of another.
func TestReadRoleSeesNoCredentialsInOriginal(t *testing.T) {
	const data = `{"task": {"processes": [{"name": "p", "cmdline": "serve"}]}}`
	f := newFixture(t)
	for name, add := range map[string]func(*wire.TaskConfig, string){
		"coordinator": func(c *wire.TaskConfig, s string) {
			c.SLAPolicy.CoordinatorSLAPolicy.CoordinatorURL = "https://u:" + s + "@sla.example/" + s
		},
		"metadata": func(c *wire.TaskConfig, s string) {
			c.Metadata = []wire.Metadata{{Key: "source", Value: "https://" + s + "@git.example/"}}
		},
		"fetcher": func(c *wire.TaskConfig, s string) {
			c.MesosFetcherURIs = []wire.FetcherURI{{Value: "https://u:" + s + "@repo.example/a.jar?sig=" + s}}
		},
		"files": func(c *wire.TaskConfig, s string) {
			c.ExecutorConfig.Data = strings.Replace(data, `"processes"`, `"files": [{"path": "db.conf", "content": "`+s+`"}], "processes"`, 1)
		},
		"links": func(c *wire.TaskConfig, s string) { c.TaskLinks = map[string]string{"admin": "http://h/?key=" + s} },
		"unused": func(c *wire.TaskConfig, s string) {
			c.ExecutorConfig.Data = `{"contact": "http:\/\/u:` + s + `@h", ` + data[1:]
		},
	} {
		config := func(secret string) wire.TaskConfig {
			c := wire.TaskConfig{
				Job: wire.JobKey{Role: name, Environment: "prod", Name: "web"}, IsService: true,
				Resources:      wire.Resources{{NumCPUs: new(1.0)}, {RAMMB: new(int64(64))}, {DiskMB: new(int64(64))}},
				ExecutorConfig: wire.ExecutorConfig{Name: wire.Thermos, Data: data},
			}
			add(&c, secret)
			return c
		}
		encoded := func(token, method string, args any) string {
			out, err := codec.Marshal(f.call(token, method, args, codeOK))
			must(t, err)
			return string(out)
		}
		f.call("deploy", "createJob", field1[wire.JobConfiguration]{wire.JobConfiguration{TaskConfig: config("hunter2"), InstanceCount: 1}}, codeOK)
		for method, args := range map[string]any{"getJobs": field1[string]{name}, "getTasksStatus": field1[taskQuery]{taskQuery{Role: name}}} {
			for _, token := range []string{"read", "deploy"} {
				if got := encoded(token, method, args); strings.Contains(got, "hunter2") != (token == "deploy") {
					t.Errorf("%s: %s as %s: %q", name, method, token, got)
				}
			}
		}
		guess := func(secret string) string {
			return encoded("read", "getJobUpdateDiff", field1[updateRequest]{updateRequest{Config: config(secret), Instances: 1, Settings: updateSettings{GroupSize: 1}}})
		}
		if right, wrong := guess("hunter2"), guess("wrong"); right != wrong {
			t.Errorf("%s: the diff reveals a correct guess:\n%q\n%q", name, right, wrong)
		}
	}
}
