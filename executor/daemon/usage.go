package daemon

import (
	"fmt"
	"strings"

	"github.com/dewarhq/dewar/program/config/manual"
)

const longHelp = `dewar-executor runs one task, from a task directory or from a Mesos agent. Do not start it
by hand. "dewar run" starts it through dewar-shim, and so does a Mesos agent if the executor's
command is:

    shell: false
    value: /usr/libexec/dewar/dewar-shim
    arguments: [dewar-shim, --, /usr/bin/dewar-executor, FLAG…]

Every flag can also be set in the environment (DEWAR_STOP_TIMEOUT for --stop-timeout) or in the
--config file. While that file is invalid, new tasks fail to start and running tasks keep
their current settings.`

const exitStatusHelp = `Exit status: 0 the task finished and its status was reported, or another supervisor took over;
5 another supervisor is running the task; 100 usage error; 111 system error, or the final status
could not be delivered to the agent.`

// usage returns the text of --help.
func usage() string {
	var b strings.Builder
	b.WriteString(longHelp + "\n")
	for _, c := range sections() {
		fmt.Fprintf(&b, "\n%s:\n", c.title)
		for _, o := range c.options {
			head, text := strings.TrimSpace("--"+o.name+" "+o.placeholder), o.help
			if o.defaultValue != "" {
				text += " (default " + o.defaultValue + ")"
			}
			if len(head) > 28 {
				head += fmt.Sprintf("\n  %-28s", "")
			}
			fmt.Fprintf(&b, "  %-28s  %s\n", head, text)
		}
	}
	return b.String() + "\n" + exitStatusHelp + "\n"
}

// manualPage returns the content of the help for packaging/pages.
func manualPage() manual.Command {
	m := manual.Command{
		Name: "dewar-executor", Use: "dewar-executor [flags] [TASK_DIR]", Short: "Run one task, for a Mesos agent or for dewar run",
		Long: longHelp + "\n\n" + exitStatusHelp,
	}
	for _, c := range sections() {
		for _, o := range c.options {
			option := manual.Option{Name: o.name, Value: o.placeholder, Text: o.help, Section: c.title, Setting: !c.flagsOnly}
			if o.defaultValue != "" {
				option.Default = []string{o.defaultValue}
			}
			m.Options = append(m.Options, option)
		}
	}
	return m
}
