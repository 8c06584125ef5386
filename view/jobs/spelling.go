package jobs

import (
	"regexp"
	"strings"

	"github.com/dewarhq/dewar/task"
)

var (
	portTemplate   = regexp.MustCompile(`\{\{thermos\.ports\[([\w-]+)\]\}\}`)
	updateCommands = regexp.MustCompile(`"dewar update (promote|rollback)\b`)
)

// ShortenTemplates spells the templates of a stored task as the guides do, for display.
func ShortenTemplates(stored string) string {
	short := portTemplate.ReplaceAllString(stored, "{{ports.$1}}")
	return strings.ReplaceAll(short, "{{"+task.InstanceVariable+"}}", "{{task.instance}}")
}

// RespellCommands spells the commands in the message of an update's step as the guides do, for display.
// The API must keep the stored spelling, by which older clients recognize an update that awaits promotion.
func RespellCommands(message string) string {
	return updateCommands.ReplaceAllString(message, `"dewar job $1`)
}
