// Package manual defines how Dewar's programs describe their commands and options.
// They print the description as JSON, and packaging/pages turns it into man pages,
// completions and the files of /etc/dewar.
package manual

// Command is a program or one of its subcommands.
type Command struct {
	Name     string    `json:"name"`              // including the names of parent commands
	Aliases  []string  `json:"aliases,omitempty"` // in the form of Name
	Use      string    `json:"use"`               // the synopsis
	Short    string    `json:"short"`
	Long     string    `json:"long,omitempty"`
	Example  string    `json:"example,omitempty"`
	Options  []Option  `json:"options,omitempty"` // excluding inherited options
	Commands []Command `json:"commands,omitempty"`
}

// Option is a flag.
type Option struct {
	Name      string   `json:"name"`              // without --
	Shorthand string   `json:"letter,omitempty"`  // short form, without -
	Value     string   `json:"value,omitempty"`   // placeholder for the value; empty if the flag has none
	Default   []string `json:"usual,omitempty"`   // default values, if any
	Repeated  bool     `json:"many,omitempty"`    // accepts several values
	Text      string   `json:"text"`              // description
	Section   string   `json:"chapter,omitempty"` // heading under which the flag is listed
	Setting   bool     `json:"setting,omitempty"` // can also be set in the environment or a settings file
}
