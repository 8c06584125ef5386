package programs

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// pureTags are the build tags of the Makefile, which make packages independent of cgo.
const pureTags = "netgo,osusergo"

// commonFlags are the other flags of the Makefile. Builds share compiled packages only if their
// flags are the same.
var commonFlags = []string{"-trimpath", "-buildvcs=false", "-gcflags=all=-dwarf=false", "-toolexec=env GOGC=off GOMEMLIMIT=512MiB"}

// target is one invocation of go build. The flags match the Makefile.
type target struct {
	subdir   string
	version  string
	tags     string
	cgo      bool
	packages []string
}

// currentTargets returns everything that tests run.
func currentTargets() []target {
	targets := []target{
		{version: "dev", tags: pureTags, packages: []string{"./cmd/..."}},
		{subdir: "crashpoints", version: "dev", tags: pureTags + ",crashpoints", packages: []string{"./cmd/..."}},
		{subdir: "test", version: "dev", tags: pureTags, packages: []string{"./test/chaos/payload", "./test/images/probe", "./test/cmd/vm"}},
		{subdir: "test/older", version: "older", tags: pureTags, packages: []string{"./cmd/dewar-executor"}},
	}
	return appendContainer(targets, "dev")
}

// appendContainer adds the target for dewar-container if a static C library is installed. The
// program has seccomp support only if libseccomp is installed too.
func appendContainer(targets []target, version string) []target {
	if !linksStatically() {
		return targets
	}
	container := target{version: version, tags: pureTags, cgo: true, packages: []string{"./cmd/dewar-container"}}
	libs, err := exec.Command("pkg-config", "--libs", "libseccomp").Output()
	if err == nil && linksStatically(strings.Fields(string(libs))...) {
		container.tags += ",seccomp"
	}
	return append(targets, container)
}

// linksStatically reports whether gcc can link a static program with the given linker flags.
func linksStatically(flags ...string) bool {
	gcc := exec.Command("gcc", append([]string{"-static", "-x", "c", "-o", os.DevNull, "-"}, flags...)...)
	gcc.Stdin = strings.NewReader("int main(void) { return 0; }")
	return gcc.Run() == nil
}

// goCommand runs a subcommand of go, such as build, on the target and returns its output.
func (t target) goCommand(root, subcommand string, flags ...string) ([]byte, error) {
	args := slices.Concat([]string{subcommand, "-tags=" + t.tags}, commonFlags, flags, t.packages)
	cmd := exec.Command("go", args...)
	cmd.Dir = root
	// GOFLAGS may have flags for the tests, such as -race.
	cmd.Env = append(os.Environ(), "GOFLAGS=", "GOWORK=off", "CGO_ENABLED=0")
	if t.cgo {
		cmd.Env = append(cmd.Env, "CGO_ENABLED=1")
	}
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, &stderr)
	}
	return out, nil
}

// buildAll builds the targets of the module at root into dir.
func buildAll(root, dir string, targets []target) error {
	for _, t := range targets {
		ldflags := "-ldflags=-s -w -X main.version=" + t.version
		if t.cgo {
			ldflags += " -linkmode external -extldflags -static"
		}
		if _, err := t.goCommand(root, "build", ldflags, "-o", filepath.Join(dir, t.subdir)+"/"); err != nil {
			return err
		}
	}
	return nil
}

// listedPackage is the part of go list's output that sourceKey needs.
type listedPackage struct {
	Dir    string
	Module struct{ Main bool }

	// Files that build constraints exclude are included, because the targets' tags differ.
	GoFiles, CgoFiles, IgnoredGoFiles, CFiles, HFiles, SFiles, IgnoredOtherFiles, EmbedFiles []string
}

// sourceKey returns a hash of everything that the targets are built from: their flags, the Go
// version, go.mod and go.sum, and the module's packages that they import, without tests.
func sourceKey(root string, targets []target) (string, error) {
	files, err := sourceFiles(root, targets)
	if err != nil {
		return "", err
	}
	hash := sha256.New()
	fmt.Fprintln(hash, toolchain, commonFlags, targets)
	for _, path := range files {
		data, err := os.ReadFile(path)
		if err != nil {
			return "", err
		}
		fmt.Fprintln(hash, strings.TrimPrefix(path, root), len(data))
		hash.Write(data)
	}
	return fmt.Sprintf("%.12x", hash.Sum(nil)), nil
}

func sourceFiles(root string, targets []target) ([]string, error) {
	// One call with all tags finds the imports of every target.
	var all target
	for _, t := range targets {
		all.tags += "," + t.tags
		all.cgo = all.cgo || t.cgo
		all.packages = append(all.packages, t.packages...)
	}
	const fields = "Dir,Module,GoFiles,CgoFiles,IgnoredGoFiles,CFiles,HFiles,SFiles,IgnoredOtherFiles,EmbedFiles"
	out, err := all.goCommand(root, "list", "-deps", "-json="+fields)
	if err != nil {
		return nil, err
	}
	files := []string{filepath.Join(root, "go.mod"), filepath.Join(root, "go.sum")}
	for dec := json.NewDecoder(strings.NewReader(string(out))); dec.More(); {
		var p listedPackage
		if err := dec.Decode(&p); err != nil {
			return nil, fmt.Errorf("decode the output of go list: %w", err)
		}
		for _, name := range slices.Concat(p.GoFiles, p.CgoFiles, p.IgnoredGoFiles, p.CFiles, p.HFiles, p.SFiles, p.IgnoredOtherFiles, p.EmbedFiles) {
			if p.Module.Main && !strings.HasSuffix(name, "_test.go") {
				files = append(files, filepath.Join(p.Dir, name))
			}
		}
	}
	return files, nil
}

// moduleRoot returns the nearest directory at or above the working directory that has a go.mod.
func moduleRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", fmt.Errorf("find the module root: %w", err)
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", errors.New("find the module root: no go.mod above the working directory")
		}
		dir = filepath.Dir(dir)
	}
}
