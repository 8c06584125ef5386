package unpack

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// tarOf returns a tar.gz whose regular files contain zeros.
func tarOf(t *testing.T, headers ...tar.Header) []byte {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	w := tar.NewWriter(z)
	for _, h := range headers {
		must(t, w.WriteHeader(&h))
		_, err := w.Write(make([]byte, h.Size))
		must(t, err)
	}
	must(t, w.Close(), z.Close())
	return b.Bytes()
}

func zipOf(t *testing.T, names ...string) []byte {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for _, name := range names {
		_, err := w.Create(name) // without Unix modes, as on Windows
		must(t, err)
	}
	must(t, w.Close())
	return b.Bytes()
}

// zipWithUnicodePath returns a zip whose entry has a UTF-8 name that was made for original.
func zipWithUnicodePath(t *testing.T, name, original, unicode string) []byte {
	extra := binary.LittleEndian.AppendUint32([]byte{0x75, 0x70, byte(5 + len(unicode)), 0, 1}, crc32.ChecksumIEEE([]byte(original)))
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	_, err := w.CreateHeader(&zip.FileHeader{Name: name, Extra: append(extra, unicode...)})
	must(t, err, w.Close())
	return b.Bytes()
}

// extract unpacks data into tree/app in a new directory, and returns that directory.
func extract(t *testing.T, data []byte) (string, error) { return extractWithLimit(t, data, 1<<20) }

func extractWithLimit(t *testing.T, data []byte, limit int64) (string, error) {
	dir := t.TempDir()
	must(t, os.Mkdir(dir+"/tree", 0o700))
	root, err := os.OpenRoot(dir + "/tree")
	must(t, err)
	defer root.Close()
	tree := Tree{Root: root, Limit: limit}
	return dir, tree.AddArchive(io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))), "app")
}

// list describes everything but the directories below dir.
func list(t *testing.T, dir string) string {
	var lines []string
	must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil || info.IsDir() {
			return err
		}
		detail, linkErr := os.Readlink(path)
		if linkErr != nil {
			detail = fmt.Sprint(info.Mode(), info.Size())
		}
		lines = append(lines, strings.TrimPrefix(path, dir+"/")+" "+detail)
		return nil
	}))
	return strings.Join(lines, "; ")
}

// The samples were made from one directory by the programs that their names indicate.
func TestFormats(t *testing.T) {
	samples, err := filepath.Glob("testdata/*")
	if err != nil || len(samples) == 0 {
		t.Fatalf("found %v, %v; want samples", samples, err)
	}
	for _, sample := range samples {
		data, err := os.ReadFile(sample)
		must(t, err)
		dir, err := extract(t, data)
		const want = "bin/run -rwxr-xr-x 10; link bin/run; résumé.txt -rw-r--r-- 3"
		if got := list(t, dir+"/tree/app"); err != nil || got != want {
			t.Errorf("%s: got %q, %v; want %q", sample, got, err, want)
		}
	}
}

func TestEntries(t *testing.T) {
	for name, tc := range map[string]struct {
		archive []byte
		want    string
	}{
		"setuid":         {tarOf(t, tar.Header{Name: "a", Mode: 0o6777}), "a -rwxr-xr-x 0"},
		"devices":        {tarOf(t, tar.Header{Name: "a", Typeflag: tar.TypeChar}, tar.Header{Name: "b", Typeflag: tar.TypeFifo}), ""},
		"read-only":      {tarOf(t, tar.Header{Name: "d/", Typeflag: tar.TypeDir, Mode: 0o555}, tar.Header{Name: "d/a", Mode: 0o444}), "d/a -r--r--r-- 0"},
		"hard link":      {tarOf(t, tar.Header{Name: "./a", Mode: 0o600, Size: 2}, tar.Header{Name: "b", Typeflag: tar.TypeLink, Linkname: "./a"}), "a -rw------- 2; b -rw------- 2"},
		"symlink":        {tarOf(t, tar.Header{Name: "python", Typeflag: tar.TypeSymlink, Linkname: "/usr/bin/python3"}), "python /usr/bin/python3"},
		"over a link":    {tarOf(t, tar.Header{Name: "a", Typeflag: tar.TypeSymlink, Linkname: "../x"}, tar.Header{Name: "a", Mode: 0o644}), "a -rw-r--r-- 0"},
		"padding":        {append(tarOf(t, tar.Header{Name: "a", Mode: 0o644}), make([]byte, 512)...), "a -rw-r--r-- 0"},
		"backslashes":    {zipOf(t, `d\`, `d\a`), "d/a -rw-r--r-- 0"},
		"zip root":       {zipOf(t, "/", "a"), "a -rw-r--r-- 0"},
		"code page":      {zipOf(t, "r\x82sum\x82"), "résumé -rw-r--r-- 0"},
		"Unicode path":   {zipWithUnicodePath(t, "\xa4\xa0", "\xa4\xa0", "да"), "да -rw-r--r-- 0"},
		"renamed":        {zipWithUnicodePath(t, "new", "\xa4\xa0", "да"), "new -rw-r--r-- 0"},
		"through a link": {tarOf(t, tar.Header{Name: "d/l", Typeflag: tar.TypeSymlink, Linkname: ".."}, tar.Header{Name: "d/l/e/a", Mode: 0o644}), "d/l ..; e/a -rw-r--r-- 0"},
		"script":         {append([]byte("#!/bin/sh\n"), zipOf(t, "a")...), "a -rw-r--r-- 0"},
	} {
		dir, err := extract(t, tc.archive)
		if got := list(t, dir+"/tree/app"); err != nil || got != tc.want {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, tc.want)
		}
	}
}

func TestRejectedArchives(t *testing.T) {
	outside := t.TempDir()
	through := func(target string) []byte {
		return tarOf(t, tar.Header{Name: "l", Typeflag: tar.TypeSymlink, Linkname: target}, tar.Header{Name: "l/escaped"})
	}
	// This one escapes if the test is built with a Go before 1.26.5 (CVE-2026-39822).
	throughSlash := tarOf(t,
		tar.Header{Name: "shared", Typeflag: tar.TypeSymlink, Linkname: outside},
		tar.Header{Name: "current", Typeflag: tar.TypeSymlink, Linkname: "shared/"},
		tar.Header{Name: "current/escaped"})
	whole := tarOf(t, tar.Header{Name: "a", Size: 100_000})
	corrupt := bytes.Clone(whole)
	corrupt[len(corrupt)-5]++
	for name, tc := range map[string]struct {
		archive []byte
		want    string
	}{
		"dot-dot":          {tarOf(t, tar.Header{Name: "a/../../escaped"}), "leaves the destination"},
		"dot-dot in a zip": {zipOf(t, `..\escaped`), "leaves the destination"},
		"absolute":         {tarOf(t, tar.Header{Name: outside + "/escaped"}), "leaves the destination"},
		"hard link":        {tarOf(t, tar.Header{Name: "escaped", Typeflag: tar.TypeLink, Linkname: "../a"}), "leaves the destination"},
		"relative symlink": {through("../.."), "l is a symbolic link"},
		"absolute symlink": {through(outside), "l is a symbolic link"},
		"trailing slash":   {throughSlash, "current is a symbolic link"},
		"bomb":             {tarOf(t, tar.Header{Name: "a", Size: 2 << 20}), ErrTooLarge.Error()},
		"many devices":     {tarOf(t, slices.Repeat([]tar.Header{{Name: "a", Typeflag: tar.TypeFifo}}, 3000)...), ErrTooLarge.Error()},
		"skipped data":     {tarOf(t, tar.Header{Name: "a", Typeflag: 'Z', Size: 2 << 20}), ErrTooLarge.Error()},
		"through a file":   {tarOf(t, tar.Header{Name: "a/b"}, tar.Header{Name: "a/b/c/d"}), "a/b is not a directory"},
		"deep":             {tarOf(t, tar.Header{Name: strings.Repeat("a/", 3000) + "a"}), "too long"},
		"truncated":        {whole[:len(whole)/2], "unexpected EOF"},
		"corrupt":          {corrupt, "invalid checksum"},
		"web page":         {[]byte(strings.Repeat("<html>", 200)), ErrFormat.Error()},
		"empty":            {nil, ErrFormat.Error()},
	} {
		dir, err := extract(t, tc.archive)
		if err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", name, err, tc.want)
		}
		if got := list(t, dir) + list(t, outside); strings.Contains(got, "escaped") {
			t.Errorf("%s created %s", name, got)
		}
	}
}

// The limit applies to the blocks that directories and small files occupy.
func TestLimitCountsBlocks(t *testing.T) {
	for _, format := range []string{"%d/", "%d/a/b/", "%d"} {
		headers := make([]tar.Header, 1000)
		for i := range headers {
			headers[i].Name = fmt.Sprintf(format, i)
			if format == "%d" {
				headers[i].Size = 1
			}
		}
		dir, err := extract(t, tarOf(t, headers...))
		if used := allocated(t, dir); used > 1<<20+64<<10 || (err != nil && !errors.Is(err, ErrTooLarge)) {
			t.Errorf("%s: %d bytes are used with a limit of 1 MiB: %v", format, used, err)
		}
	}
}

// Each system call with a path allocates, so allocations measure the work.
func TestWorkIsLinearInDepth(t *testing.T) {
	work := func(depth int) float64 {
		archive := tarOf(t, tar.Header{Name: strings.Repeat("d/", depth) + "a"})
		return testing.AllocsPerRun(1, func() {
			_, err := extractWithLimit(t, archive, 0)
			must(t, err)
		})
	}
	if shallow, deep := work(20), work(200); deep > 15*shallow {
		t.Errorf("%.0f allocations at depth 20, and %.0f at depth 200", shallow, deep)
	}
}
