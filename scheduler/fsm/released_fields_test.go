package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/since"
	"github.com/dewarhq/dewar/test/support/programs"
)

func TestLastReleaseFormat(t *testing.T) {
	if released := programs.LastRelease().LogFormat; LastReleaseFormat != released {
		t.Errorf("LastReleaseFormat is %d, but the last release has format %d", LastReleaseFormat, released)
	}
}

// A node stops at an unknown field, so a released format never gains or loses one. The list of
// fields grows only with a release. -rewrite does not change it, because that would hide a mistake.
func TestReleasedFormatsKeepTheirFields(t *testing.T) {
	const path = "testdata/released-fields"
	released := programs.LastRelease().LogFormat
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	missing := strings.Split(strings.TrimSpace(string(data)), "\n")
	formats := storedFieldFormats(t)
	for _, name := range slices.Sorted(maps.Keys(formats)) {
		format := formats[name]
		i := slices.Index(missing, fmt.Sprint(name, " ", format))
		switch {
		case i >= 0:
			missing = slices.Delete(missing, i, i+1)
		case format > Format:
			t.Errorf("%s requires format %d: raise Format", name, format)
		case strings.HasPrefix(name, "task."): // that package has its own list
		case format <= released:
			t.Errorf(`%s is not in released format %d (%s): tag a new field since:"%d"`, name, format, path, released+1)
		}
	}
	if len(missing) > 0 {
		t.Errorf("released fields were removed or changed: %q", missing)
	}
}

// storedFieldFormats returns the oldest format in which each field of an Event or a Record can
// occur. A field requires at least the format of the field that holds its struct. It fails the
// test if a field that is newer than its struct is always encoded.
func storedFieldFormats(t *testing.T) map[string]int {
	formats := map[string]int{}
	var walk func(typ reflect.Type, inherited int)
	walk = func(typ reflect.Type, inherited int) {
		switch typ.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
			walk(typ.Elem(), inherited)
		case reflect.Struct:
			if wrapper, ok := reflect.Zero(typ).Interface().(since.Wrapper); ok {
				walk(reflect.TypeOf(wrapper.Unwrap()), inherited)
				return
			}
			for f := range typ.Fields() {
				key, options, _ := strings.Cut(f.Tag.Get("json"), ",")
				if key == "-" || (!f.IsExported() && !f.Anonymous) {
					continue
				}
				name := typ.String() + "." + cmp.Or(key, f.Name)
				tagged, err := strconv.Atoi(cmp.Or(f.Tag.Get("since"), "1"))
				if err != nil {
					t.Fatalf("%s: %v", name, err)
				}
				if tagged > inherited && !strings.Contains(options, "omit") {
					t.Errorf("%s is always encoded, which older nodes reject: add omitempty", name)
				}
				format := max(tagged, inherited)
				if oldest, seen := formats[name]; !seen || format < oldest {
					formats[name] = format
					walk(f.Type, format)
				}
			}
		}
	}
	walk(reflect.TypeFor[Event](), 1)
	walk(reflect.TypeFor[Record](), 1)
	return formats
}
