package aurora

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// Command is a command line of dewar.
type Command struct {
	Args    []string
	Then    []string // another one, for when the first has succeeded
	Help    string   // instead of them: what to print
	JSON    bool     // files are in Aurora's JSON
	Cluster string   // that the command names; empty: none
	Refused int      // the exit status if the scheduler refuses it; 0: the usual one
}

// verb is a verb of aurora or thermos.
type verb struct {
	name    string // with its noun
	takes   string // its arguments. One that ends with ? may be missing, one with + may be several, and one with * both
	does    string // the command line of dewar, with the same names for arguments; JOB is a KEY with its cluster
	refused int    // see Command
	options options
}

// options has the options of a verb by their names, also the short ones.
type options map[string]option

type option struct {
	valued bool                                      // a value follows
	means  func(value string) (o outcome, err error) // nil: nothing here
}

// outcome is what follows from an option.
type outcome struct {
	args []string // options of dewar
	then string   // a command of dewar that follows, and gets the KEY
	json bool     // see Command
}

func flag(as string) option {
	return option{means: func(string) (outcome, error) { return outcome{args: []string{as}}, nil }}
}

func value(as string) option {
	return option{valued: true, means: func(v string) (outcome, error) { return outcome{args: []string{as, v}}, nil }}
}

// cannot refuses an option, and says what to do instead.
func cannot(valued bool, instead string) option {
	return option{valued: valued, means: func(string) (outcome, error) { return outcome{}, errors.New(instead) }}
}

// with returns the options together with others.
func (o options) with(more options) options {
	all := maps.Clone(o)
	maps.Copy(all, more)
	return all
}

// find returns an option by its name, or by a beginning that only one name has.
func (o options) find(name string) (found option, known bool) {
	if found, known = o[name]; known {
		return found, true
	}
	n := 0
	for whole := range o {
		if strings.HasPrefix(whole, name) {
			found, n = o[whole], n+1
		}
	}
	return found, n == 1
}

// Names are the names by which dewar is called as one of these programs.
var Names = []string{"aurora", "thermos"}

// ErrNoVerb is in the error for an unknown verb.
var ErrNoVerb = errors.New("has no verb")

// Translate returns what dewar has to do for a command line of a program.
func Translate(program string, args []string) (*Command, error) {
	verbs, words := auroraVerbs, 2
	if program == "thermos" {
		verbs, words = thermosVerbs, 1
	}
	if len(args) == 0 {
		return nil, errors.New(usage(program, verbs))
	}
	if args[0] == "help" || slices.ContainsFunc(args[:min(words+1, len(args))], func(arg string) bool { return arg == "-h" || arg == "--help" }) {
		return &Command{Help: usage(program, verbs)}, nil
	}
	if args[0] == "version" || args[0] == "--version" {
		return &Command{Args: []string{"version"}}, nil
	}
	name := strings.Join(args[:min(words, len(args))], " ")
	name = strings.Replace(name, "beta-update", "update", 1)
	i := slices.IndexFunc(verbs, func(v verb) bool { return v.name == name })
	if i < 0 {
		var names []string
		for _, v := range verbs {
			names = append(names, v.name)
		}
		hint := ""
		if near := task.Nearest(name, names); near != "" {
			hint = "; did you mean " + near + "?"
		}
		return nil, fmt.Errorf("%s %w %s%s", program, ErrNoVerb, task.Quote(name), hint)
	}
	c, err := verbs[i].translate(args[words:])
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", program, name, err)
	}
	return c, nil
}

func usage(program string, verbs []verb) string {
	text := "dewar does what " + program + " did, with these verbs and their options:"
	for _, v := range verbs {
		text += fmt.Sprintf("\n  %s %s %s", program, v.name, v.takes)
	}
	return text
}

func (v *verb) translate(args []string) (*Command, error) {
	given, all, err := v.parse(args)
	if err != nil {
		return nil, err
	}
	values, err := v.arguments(given)
	if err != nil {
		return nil, err
	}
	c := &Command{JSON: all.json, Refused: v.refused}
	if keys := values["KEY"]; len(keys) > 0 {
		cluster, rest, _ := strings.Cut(keys[0], "/")
		c.Cluster, values["KEY"], values["JOB"] = cluster, []string{rest}, keys
		if all.then != "" {
			c.Then = append(strings.Fields(all.then), rest)
		}
	}
	for i, arg := range values["PATH"] { // CLUSTER/ROLE/ENVIRONMENT/NAME/INSTANCE:FILE, or a file here
		if key, _, remote := strings.Cut(arg, ":"); remote && parts(key, 5, 5) == nil {
			c.Cluster, values["PATH"][i], _ = strings.Cut(arg, "/")
		}
	}
	words := strings.Fields(v.does)
	first := slices.IndexFunc(words, func(word string) bool { return word == strings.ToUpper(word) })
	c.Args = append(words[:first:first], all.args...)
	for _, word := range words[first:] {
		if word == "--" {
			c.Args = append(c.Args, word)
		} else {
			c.Args = append(c.Args, values[word]...)
		}
	}
	return c, nil
}

// parse separates the arguments from the options, of which it returns what they are in dewar.
func (v *verb) parse(args []string) (given []string, all outcome, err error) {
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		if arg == "--" {
			return append(given, args...), all, nil
		}
		if len(arg) < 2 || arg[0] != '-' {
			given = append(given, arg)
			if strings.HasSuffix(v.takes, "COMMAND+") && len(given) == len(strings.Fields(v.takes)) && !strings.Contains(arg, " ") {
				return append(given, args...), all, nil // the command is not quoted, so what follows belongs to it
			}
			continue
		}
		name, text, with := strings.Cut(arg, "=")
		if !strings.HasPrefix(arg, "--") && len(arg) > 2 { // -mTEXT
			name, text, with = arg[:2], arg[2:], true
		}
		o, known := v.options.find(name)
		switch {
		case !known:
			return nil, all, fmt.Errorf("there is no option %s", name)
		case o.valued && !with && len(args) == 0:
			return nil, all, fmt.Errorf("%s wants a value", name)
		case o.valued && !with:
			text, args = args[0], args[1:]
		}
		if o.means == nil {
			continue
		}
		out, err := o.means(text)
		if err != nil {
			return nil, all, fmt.Errorf("%s cannot be: %w", name, err)
		}
		all = outcome{append(all.args, out.args...), cmp.Or(out.then, all.then), all.json || out.json}
	}
	return given, all, nil
}

// arguments gives each argument its name.
func (v *verb) arguments(given []string) (map[string][]string, error) {
	values := map[string][]string{}
	for _, name := range strings.Fields(v.takes) {
		bare := strings.TrimRight(name, "?+*")
		switch {
		case strings.ContainsAny(name, "+*") && len(given) > 0:
			values[bare], given = given, nil
		case len(given) > 0:
			values[bare], given = given[:1:1], given[1:]
		case !strings.ContainsAny(name, "?*"):
			return nil, fmt.Errorf("%s is missing: it takes %s", bare, v.takes)
		default:
			values[bare] = nil
		}
		if check := kinds[bare]; check != nil && len(values[bare]) > 0 {
			value, err := check(values[bare][0])
			if err != nil {
				return nil, err
			}
			delete(values, bare)
			values["KEY"] = []string{value}
		}
	}
	if len(given) > 0 {
		return nil, fmt.Errorf("%s is too much: it takes %s", task.Quote(given[0]), v.takes)
	}
	return values, nil
}

// kinds has the arguments that are the key of a job, and returns that.
var kinds = map[string]func(string) (string, error){
	"KEY":             func(key string) (string, error) { return key, parts(key, 4, 4) },
	"KEY/INSTANCES":   func(key string) (string, error) { return key, parts(key, 5, 5) },
	"KEY[/INSTANCES]": func(key string) (string, error) { return key, parts(key, 4, 5) },
	"CLUSTER/ROLE":    func(key string) (string, error) { return key, parts(key, 2, 2) },
	"PATTERN": func(key string) (string, error) {
		err := parts(key, 1, 4)
		return key + strings.Repeat("/*", max(0, 3-strings.Count(key, "/"))), err
	},
}

func parts(key string, least, most int) error {
	n := strings.Count(key, "/") + 1
	switch {
	case most == 2 && n != 2:
		return fmt.Errorf("%s is no role of a cluster: write CLUSTER/ROLE", task.Quote(key))
	case strings.Contains("/"+key+"/", "//") || n > most || n < least && n != 4:
		return fmt.Errorf("%s is no job: write CLUSTER/ROLE/ENVIRONMENT/NAME", task.Quote(key))
	case n < least:
		return fmt.Errorf("%s names no instances: write CLUSTER/ROLE/ENVIRONMENT/NAME/INSTANCES, or use killall for all of them", task.Quote(key))
	}
	return nil
}
