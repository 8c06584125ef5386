package cmdutil

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"

	"go.yaml.in/yaml/v4"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
)

// PrintYAML writes v to stdout as YAML, using its JSON field names.
func PrintYAML(s *cmdio.IOStreams, v any) error {
	encoded, err := encodeYAML(v)
	if err != nil {
		return fmt.Errorf("print YAML: %w", err)
	}
	return s.Printf("%s", text.EscapeJSON(string(encoded))) // in double quotes, YAML has JSON's escapes
}

func encodeYAML(v any) ([]byte, error) {
	encoded, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(bytes.NewReader(encoded))
	decoder.UseNumber()
	top, err := nextYAMLNode(decoder)
	if err != nil {
		return nil, err
	}
	return yaml.Dump(top, yaml.WithLineWidth(-1), yaml.WithQuotePreference(yaml.QuoteDouble))
}

// yaml11Literal matches strings that readers of YAML 1.1, such as PyYAML, would take for a boolean or
// a number in base 60.
var yaml11Literal = regexp.MustCompile(`^((?i:y|n|yes|no|on|off)|[-+]?[0-9_]+(:[0-9_.]+)+)$`)

// nextYAMLNode converts the next JSON value, and keeps the order of its keys.
func nextYAMLNode(decoder *json.Decoder) (*yaml.Node, error) {
	token, err := decoder.Token()
	if err != nil {
		return nil, err
	}
	switch token := token.(type) {
	case nil:
		return &yaml.Node{Kind: yaml.ScalarNode, Value: "null"}, nil
	case string:
		n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: token}
		needsEscapes := text.PrintableLines(token) != token
		if needsEscapes || yaml11Literal.MatchString(token) {
			n.Style = yaml.DoubleQuotedStyle
		}
		return n, nil
	case json.Delim:
		return nextYAMLCollection(decoder, token)
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Value: fmt.Sprint(token)}, nil
}

// nextYAMLCollection converts the rest of the JSON object or array that began with open.
func nextYAMLCollection(decoder *json.Decoder, open json.Delim) (*yaml.Node, error) {
	n := &yaml.Node{Kind: yaml.SequenceNode}
	if open == '{' {
		n.Kind = yaml.MappingNode
	}
	for decoder.More() {
		child, err := nextYAMLNode(decoder)
		if err != nil {
			return nil, err
		}
		n.Content = append(n.Content, child)
	}
	_, err := decoder.Token() // the closing bracket
	return n, err
}
