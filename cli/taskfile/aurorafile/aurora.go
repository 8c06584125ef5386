package aurorafile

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
	valuesSource string
	//go:embed library2.py
	library2Source string
	//go:embed schema.py
	schemaSource string
	//go:embed python2.py
	python2Source string
	//go:embed read.py
	readSource string
)

// Limits bounds the resources that evaluating a file may use. Zero means the default.
type Limits struct {
	CPUTime   time.Duration // CPU time in whole seconds; default 10 s
	Memory    int64         // address space in bytes; default 2 GB
	MaxOutput int64         // output in bytes; default 64 KB
}

// evalTimeout limits wall-clock time, since a blocked file uses no CPU. It is generous because
// even a simple file can be slow on a busy host.
const evalTimeout = 2 * time.Minute

// Python configures the interpreter that evaluates files.
type Python struct {
	Program string    // default: python3
	Out     io.Writer // receives the file's output
	Limits
}

// Parse evaluates the source of the file at path, and applies bindings to its jobs or tasks, as one
// more call of bind would. Errors in the file are of type file.Errors.
func (p Python) Parse(path string, source []byte, bindings map[string]string) (*file.File, error) {
	program, err := exec.LookPath(cmp.Or(p.Program, "python3"))
	if err != nil {
		return nil, fmt.Errorf(`read %s: Aurora files require Python, but %s was not found; install it, set DEWAR_PYTHON, or run "dewar convert" on a host that has Python`, path, cmp.Or(p.Program, "python3"))
	}
	ctx, cancel := context.WithTimeout(context.Background(), evalTimeout)
	defer cancel()
	result, err := p.run(ctx, program, path, source, bindings)
	if err != nil {
		return nil, fmt.Errorf("read %s with %s: %w", path, program, err)
	}
	line, text, _ := bytes.Cut(result, []byte("\n"))
	var head struct {
		Error  *sourcePosition
		Places []sourcePosition
		Used   []string
	}
	if err := json.Unmarshal(line, &head); err != nil {
		return nil, fmt.Errorf("read %s with %s: unexpected output %q", path, program, line[:min(len(line), 80)])
	}
	if e := head.Error; e != nil {
		return nil, file.Errors{{File: e.File, Line: e.Line, Col: e.Col, Sentence: e.message}}
	}
	places := make([]file.Origin, len(head.Places))
	for i, p := range head.Places {
		places[i] = p.Origin
	}
	f, err := file.ParseAurora(path, text, places)
	if err == nil {
		f.Replaced = head.Used
	}
	return f, err
}

// run runs read.py and returns its result.
func (p Python) run(ctx context.Context, program, path string, source []byte, bindings map[string]string) ([]byte, error) {
	resultReader, resultWriter, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer resultReader.Close()
	seconds := strconv.Itoa(int(cmp.Or(p.CPUTime, 10*time.Second) / time.Second))
	// With -bb, formatting bytes into a string is an error instead of producing b'…' in a
	// command.
	args := []string{"-bb", "-c", valuesSource + library2Source + schemaSource + python2Source + readSource, "3", path, seconds, strconv.FormatInt(cmp.Or(p.Memory, 2<<30), 10)}
	for name, value := range bindings {
		args = append(args, name+"="+value)
	}
	cmd := exec.CommandContext(ctx, program, args...)
	output := &limitedWriter{w: p.Out, remaining: cmp.Or(p.MaxOutput, 64<<10)}
	cmd.Stdin = bytes.NewReader(source)
	cmd.Stdout = output
	cmd.Stderr = output
	cmd.ExtraFiles = []*os.File{resultWriter}
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // Python then reports the current line
	cmd.WaitDelay = 2 * time.Second
	err = cmd.Start()
	resultWriter.Close()
	if err != nil {
		return nil, err
	}
	done := make(chan []byte)
	go func() {
		result, _ := io.ReadAll(bufio.NewReader(resultReader)) // the caller detects a truncated result
		done <- result
	}()
	err = cmd.Wait()
	_ = resultReader.SetReadDeadline(time.Now().Add(cmd.WaitDelay)) // a process that the file left running may keep the pipe open
	result := <-done
	switch {
	case len(result) > 0:
		return result, nil
	case ctx.Err() != nil:
		return nil, errors.New("timed out and was stopped")
	case output.remaining < 0:
		return nil, errors.New("too much output")
	case cmd.ProcessState.ExitCode() == 1:
		return nil, errors.New("failed without a result; Python 3.8 or newer is required")
	}
	return nil, fmt.Errorf("exited without a result: %v", cmp.Or(err, errors.New("exit status 0")))
}

// limitedWriter forwards writes until the limit is exceeded.
type limitedWriter struct {
	w         io.Writer
	remaining int64
}

func (l *limitedWriter) Write(text []byte) (int, error) {
	l.remaining -= int64(len(text))
	if l.remaining < 0 {
		return 0, errors.New("output limit exceeded")
	}
	if l.w == nil {
		return len(text), nil
	}
	return l.w.Write(text)
}

// sourcePosition is encoded as a JSON array: file, line, column and, for an error, the message.
type sourcePosition struct {
	file.Origin
	message string
}

func (p *sourcePosition) UnmarshalJSON(data []byte) error {
	return json.Unmarshal(data, &[]any{&p.File, &p.Line, &p.Col, &p.message})
}
