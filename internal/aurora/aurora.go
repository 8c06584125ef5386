package aurora

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/task/file"
)

var (
	//go:embed values.py
	values string
	//go:embed schema.py
	schema string
	//go:embed python2.py
	python2 string
	//go:embed read.py
	read string
)

// Limits of what a file may need. A zero means the default.
type Limits struct {
	Time    time.Duration // of a processor, in whole seconds: 10 s
	Memory  int64         // of addresses, in bytes: 2 GB
	Printed int64         // bytes: 64 KB
}

// patience limits how long a file may wait, which takes no processor. A busy machine may need
// long for a plain file.
const patience = 2 * time.Minute

// Python is how files are read.
type Python struct {
	Program string    // default: python3
	Out     io.Writer // gets what a file prints
	Limits
}

// Read runs a file, and binds its jobs or tasks as one more call of bind would. The error is of
// type file.Errors if it is one of the file.
func (p Python) Read(path string, bindings map[string]string) (*file.File, error) {
	program, err := exec.LookPath(cmp.Or(p.Program, "python3"))
	if err != nil {
		return nil, fmt.Errorf("read %s: it is written in Python, and there is no %s here: install it, let DEWAR_PYTHON name another one, or convert the file where there is one (dewar convert)", path, cmp.Or(p.Program, "python3"))
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	result, err := p.run(ctx, program, path, bindings)
	if err != nil {
		return nil, fmt.Errorf("read %s with %s: %w", path, program, err)
	}
	line, text, _ := bytes.Cut(result, []byte("\n"))
	var head struct {
		Error  *place
		Places []place
		Used   []string
	}
	if err := json.Unmarshal(line, &head); err != nil {
		return nil, fmt.Errorf("read %s with %s: it has answered with %q", path, program, line[:min(len(line), 80)])
	}
	if e := head.Error; e != nil {
		return nil, file.Errors{{File: e.File, Line: e.Line, Col: e.Col, Sentence: e.sentence}}
	}
	places := make([]file.Place, len(head.Places))
	for i, p := range head.Places {
		places[i] = p.Place
	}
	f, err := file.ParseAurora(path, text, places)
	if err == nil {
		f.Replaced = head.Used
	}
	return f, err
}

// run returns what read.py writes.
func (p Python) run(ctx context.Context, program, path string, bindings map[string]string) ([]byte, error) {
	from, to, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer from.Close()
	seconds := strconv.Itoa(int(cmp.Or(p.Time, 10*time.Second) / time.Second))
	// With -bb, bytes in a text are an error, not b'…' in a command.
	args := []string{"-bb", "-c", values + schema + python2 + read, "3", path, seconds, strconv.FormatInt(cmp.Or(p.Memory, 2<<30), 10)}
	for name, value := range bindings {
		args = append(args, name+"="+value)
	}
	cmd := exec.CommandContext(ctx, program, args...)
	printed := &limited{to: p.Out, left: cmp.Or(p.Printed, 64<<10)}
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = printed, printed, []*os.File{to}
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // it then says where it was
	cmd.WaitDelay = 2 * time.Second
	err = cmd.Start()
	to.Close()
	if err != nil {
		return nil, err
	}
	done := make(chan []byte)
	go func() {
		result, _ := io.ReadAll(bufio.NewReader(from)) // what is missing is noticed by its reader
		done <- result
	}()
	err = cmd.Wait()
	_ = from.SetReadDeadline(time.Now().Add(cmd.WaitDelay)) // a process that the file has left behind may keep it open
	result := <-done
	switch {
	case len(result) > 0:
		return result, nil
	case ctx.Err() != nil:
		return nil, errors.New("it took too long, and was ended")
	case printed.left < 0:
		return nil, errors.New("it prints too much")
	case cmd.ProcessState.ExitCode() == 1:
		return nil, errors.New("it has failed without a result: it has to be Python 3.8 or newer")
	}
	return nil, fmt.Errorf("it ended without a result: %v", cmp.Or(err, errors.New("exit status 0")))
}

// limited passes on what a file prints until that is too much.
type limited struct {
	to   io.Writer
	left int64
}

func (l *limited) Write(text []byte) (int, error) {
	if l.left -= int64(len(text)); l.left < 0 {
		return 0, errors.New("too much")
	}
	if l.to == nil {
		return len(text), nil
	}
	return l.to.Write(text)
}

// place is a list in JSON: file, line, column and, of an error, a sentence.
type place struct {
	file.Place
	sentence string
}

func (p *place) UnmarshalJSON(data []byte) error {
	return json.Unmarshal(data, &[]any{&p.File, &p.Line, &p.Col, &p.sentence})
}
