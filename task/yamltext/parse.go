package yamltext

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v4"
	"go.yaml.in/yaml/v4/plugin/loaderlimits"

	"github.com/dewarhq/dewar/task"
)

// Parse returns the first two documents of text that are not empty, or nil for each that is missing.
// Aliases are not expanded, and duplicate keys are kept.
func Parse(text string) (first, second *yaml.Node, syntax *SyntaxError) {
	limits := loaderlimits.New(loaderlimits.DepthFunc(checkDepth))
	loader, err := yaml.NewLoader(strings.NewReader(text), yaml.WithPlugin(limits))
	if err != nil {
		return nil, nil, newSyntaxError(text, err)
	}
	for {
		var document yaml.Node
		err := loader.Load(&document)
		if errors.Is(err, io.EOF) {
			return first, nil, nil
		}
		if err != nil {
			return nil, nil, newSyntaxError(text, err)
		}
		top := document.Content[0]
		if IsNull(top) {
			continue
		}
		if first != nil {
			return first, top, nil
		}
		first = top
	}
}

// ErrTooDeep is the error for values that are nested more than task.MaxDepth deep.
var ErrTooDeep = fmt.Errorf("values are nested more than %d deep", task.MaxDepth)

// checkDepth limits the library's recursion. The library counts block and flow style separately.
func checkDepth(depth int, _ *yaml.DepthContext) error {
	if depth > task.MaxDepth {
		return ErrTooDeep
	}
	return nil
}

// IsNull reports whether a value is missing or null.
func IsNull(n *yaml.Node) bool { return n.Tag == "!!null" && !HasTag(n) }

// HasTag reports whether a value starts with a tag. That includes a lone !, which YAML would drop
// from a command such as "! grep error log".
func HasTag(n *yaml.Node) bool { return n.Style&yaml.TaggedStyle != 0 || n.Tag == "!" }

// IsPlain reports whether a value is a scalar without quotes or a block indicator.
func IsPlain(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Style == 0 }
