// Package cmdutil holds what the commands of dewar share: argument validators, hints for the commands and
// flags of other tools, colors, YAML output and interrupts. Package cmdio has the streams and the exit statuses.
package cmdutil
