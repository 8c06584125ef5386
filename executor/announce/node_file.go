package announce

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/dewarhq/dewar/internal/safefile"
)

// nodeFile is the file in which the path of our node is stored. While it is unknown whether the node
// exists, the file has the ServerSet's path with a slash. If there is no node, there is no file.
type nodeFile struct {
	file string
	node string // path of the node, as far as we know
	said string // content of the file
}

func readTrace(file string) (nodeFile, error) {
	data, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nodeFile{}, fmt.Errorf("read where the task was announced: %w", err)
	}
	node := strings.TrimSpace(string(data))
	return nodeFile{file, node, node}, nil
}

// leave stores another path. It is remembered even if it cannot be written.
func (t *nodeFile) leave(node string) error {
	t.node = node
	return t.say(node)
}

// markUnsure changes the file so that it no longer says that the node exists. The path itself is
// remembered.
func (t *nodeFile) markUnsure() error {
	set, _ := path.Split(t.node)
	return t.say(set)
}

func (t *nodeFile) say(node string) error {
	if node == t.said {
		return nil
	}
	if node == "" {
		if err := os.Remove(t.file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("forget where the task was announced: %w", err)
		}
		t.said = ""
		return nil
	}
	if err := safefile.Replace(t.file, []byte(node+"\n"), 0o600, false); err != nil {
		return fmt.Errorf("write down where the task is announced: %w", err)
	}
	t.said = node
	return nil
}
