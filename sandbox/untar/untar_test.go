//go:build linux

package untar

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
)

// A small tar with terabytes of zeros does not fill the disk.
func TestUnpackKeepsHoles(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	const size = 4 << 30 // more than 32 bits
	for _, format := range []string{"gnu", "posix"} {
		dir := t.TempDir()
		script := "cd $0 && truncate -s 4G holes && printf end >> holes && tar -S --format=$1 -cf tar holes && test $(stat -c %s tar) -lt 100000"
		if output, err := exec.Command("sh", "-c", script, dir, format).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
		in, err := os.Open(dir + "/tar")
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close()
		if err := errors.Join(os.Mkdir(dir+"/root", 0o755), Unpack(in, dir+"/root")); err != nil {
			t.Fatalf("%s: %v", format, err)
		}
		f, err := os.Open(dir + "/root/holes")
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		var st unix.Stat_t
		if err := unix.Fstat(int(f.Fd()), &st); err != nil || st.Size != size+3 || st.Blocks*512 > 1<<20 {
			t.Errorf("%s: %d bytes that take %d of the disk, %v", format, st.Size, st.Blocks*512, err)
		}
		tail := make([]byte, 3)
		if _, err := f.ReadAt(tail, size); err != nil || string(tail) != "end" {
			t.Errorf("%s: its end is %q, %v", format, tail, err)
		}
	}
}

// A truncated tar leaves no file that looks complete.
func TestUnpackTruncatedArchive(t *testing.T) {
	needs.Root(t)
	var buf bytes.Buffer
	tw := tar.NewWriter(&buf)
	if err := tw.WriteHeader(&tar.Header{Name: "file", Typeflag: tar.TypeReg, Mode: 0o600, Size: 1 << 20}); err != nil {
		t.Fatal(err)
	}
	if _, err := tw.Write(bytes.Repeat([]byte("x"), 1<<20)); err != nil {
		t.Fatal(err)
	}
	for _, length := range []int{buf.Len() / 2, 512} {
		if err := Unpack(bytes.NewReader(buf.Bytes()[:length]), t.TempDir()); err == nil {
			t.Errorf("unpacked %d bytes of %d", length, buf.Len())
		}
	}
}

func TestUnpackStaysInside(t *testing.T) {
	needs.Root(t)
	for name, headers := range map[string][]tar.Header{
		"a link out, and a file through it":  {{Name: "out", Linkname: "/etc", Typeflag: tar.TypeSymlink}, {Name: "out/planted", Typeflag: tar.TypeReg}},
		"a file above":                       {{Name: "../planted", Typeflag: tar.TypeReg}},
		"a hard link to the machine's":       {{Name: "planted", Linkname: "/../../../etc/passwd", Typeflag: tar.TypeLink}},
		"a hard link through a link":         {{Name: "out", Linkname: "/etc", Typeflag: tar.TypeSymlink}, {Name: "planted", Linkname: "out/passwd", Typeflag: tar.TypeLink}},
		"a directory's mode through a link":  {{Name: "out", Linkname: "/etc", Typeflag: tar.TypeSymlink}, {Name: "out/planted", Typeflag: tar.TypeDir}},
		"a type that nobody knows":           {{Name: "planted", Typeflag: 'Q'}},
		"a file where a link to outside was": {{Name: "planted", Linkname: "/etc/passwd", Typeflag: tar.TypeSymlink}, {Name: "planted/x", Typeflag: tar.TypeReg}},
	} {
		t.Run(name, func(t *testing.T) {
			for i := range headers {
				headers[i].Mode = 0o777
			}
			above := t.TempDir()
			dir := above + "/root"
			if err := os.Mkdir(dir, 0o755); err != nil {
				t.Fatal(err)
			}
			err := Unpack(tarOf(t, headers...), dir)
			t.Log(err)
			if err == nil {
				t.Error("unpacked")
			}
			for _, path := range []string{above + "/planted", "/etc/planted", "/planted"} {
				if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
					t.Errorf("%s: got %v, want ErrNotExist", path, err)
				}
			}
		})
	}
}

// tarOf returns a tar with the given entries. The content of a file is taken from its Uname
// field.
func tarOf(t *testing.T, headers ...tar.Header) *bytes.Buffer {
	t.Helper()
	var buf bytes.Buffer
	w := tar.NewWriter(&buf)
	for _, h := range headers {
		content := h.Uname
		h.Uname, h.Size = "", int64(len(content))
		if err := w.WriteHeader(&h); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write([]byte(content)); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return &buf
}

func file(name, content string) tar.Header {
	return tar.Header{Name: name, Uname: content, Typeflag: tar.TypeReg, Mode: 0o644}
}
func dir(name string) tar.Header { return tar.Header{Name: name, Typeflag: tar.TypeDir, Mode: 0o755} }

// listTree lists a directory's contents in a find(1) -printf format.
func listTree(t *testing.T, top, format string) string {
	t.Helper()
	out, err := exec.Command("sh", "-c", "cd $0 && find . -mindepth 1 -printf \"$1 \" | tr ' ' '\\n' | sort | tr '\\n' ' '", top, format).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return string(bytes.TrimSpace(out))
}

func TestLayer(t *testing.T) {
	needs.Root(t)
	lower := []tar.Header{dir("a"), dir("a/b"), file("a/b/old", "1"), file("a/c", "2"), dir("d"), file("d/e", "3"), file("f", "4"), {Name: "link", Linkname: "/d", Typeflag: tar.TypeSymlink}}
	for name, c := range map[string]struct {
		layer []tar.Header
		want  string
	}{
		"a file is removed":                     {[]tar.Header{file("a/.wh.c", "")}, "./a ./a/b ./a/b/old ./d ./d/e ./f ./link"},
		"a directory is removed":                {[]tar.Header{file(".wh.a", "")}, "./d ./d/e ./f ./link"},
		"what is not there is removed":          {[]tar.Header{file("x/.wh.a", ""), file(".wh.y", ""), file("f/.wh.y", "")}, "./a ./a/b ./a/b/old ./a/c ./d ./d/e ./f ./link"},
		"an opaque directory, first":            {[]tar.Header{file("a/.wh..wh..opq", ""), file("a/new", "")}, "./a ./a/new ./d ./d/e ./f ./link"},
		"an opaque directory, last":             {[]tar.Header{file("a/b/new", ""), file("a/.wh..wh..opq", "")}, "./a ./a/b ./a/b/new ./d ./d/e ./f ./link"},
		"a whiteout leaves its own layer alone": {[]tar.Header{file("a/b/new", ""), file(".wh.a", "")}, "./a ./a/b ./a/b/new ./d ./d/e ./f ./link"},
		"a link in an opaque directory":         {[]tar.Header{{Name: "a/l", Linkname: "/d", Typeflag: tar.TypeSymlink}, file("a/.wh..wh..opq", "")}, "./a ./a/l ./d ./d/e ./f ./link"},
		"a directory becomes a pipe":            {[]tar.Header{{Name: "a", Typeflag: tar.TypeFifo}}, "./a ./d ./d/e ./f ./link"},
		"a directory becomes a file":            {[]tar.Header{file("a", "")}, "./a ./d ./d/e ./f ./link"},
		"a file becomes a directory":            {[]tar.Header{dir("f"), file("f/g", "")}, "./a ./a/b ./a/b/old ./a/c ./d ./d/e ./f ./f/g ./link"},
		"through a link of a layer below":       {[]tar.Header{file("link/new", "")}, "./a ./a/b ./a/b/old ./a/c ./d ./d/e ./d/new ./f ./link"},
		"a hard link to a layer below":          {[]tar.Header{{Name: "g", Linkname: "a/c", Typeflag: tar.TypeLink}}, "./a ./a/b ./a/b/old ./a/c ./d ./d/e ./f ./g ./link"},
	} {
		t.Run(name, func(t *testing.T) {
			top := t.TempDir()
			if err := errors.Join(Layer(tarOf(t, lower...), top, nil), Layer(tarOf(t, c.layer...), top, nil)); err != nil {
				t.Fatal(err)
			}
			if got := listTree(t, top, "%p"); got != c.want {
				t.Errorf("there is\n%s, want\n%s", got, c.want)
			}
		})
	}
}

func TestAttributes(t *testing.T) {
	needs.Root(t)
	const ping = "\x01\x00\x00\x02\x00\x20\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" // cap_net_raw+ep
	suid := tar.Header{Name: "na\xffme", Typeflag: tar.TypeReg, Mode: 0o4711, Uid: 12, Gid: 34, PAXRecords: map[string]string{
		"SCHILY.xattr.security.capability": ping, "SCHILY.xattr.trusted.overlay.opaque": "y", "SCHILY.xattr.user.word": "here",
	}}
	top := t.TempDir()
	if err := Layer(tarOf(t, suid, tar.Header{Name: "tmp", Typeflag: tar.TypeDir, Mode: 0o1777}, file("tmp/x", "")), top, nil); err != nil {
		t.Fatal(err)
	}
	if got, want := listTree(t, top, "%f:%m:%U:%G"), "na\xffme:4711:12:34 tmp:1777:0:0 x:644:0:0"; got != want {
		t.Errorf("there is %q, want %q", got, want)
	}
	for name, want := range map[string]string{"security.capability": ping, "user.word": "here", "trusted.overlay.opaque": ""} {
		value := make([]byte, 100)
		n, err := unix.Getxattr(top+"/na\xffme", name, value)
		if got := string(value[:max(n, 0)]); got != want {
			t.Errorf("%s is %q, %v, want %q", name, got, err, want)
		}
	}
}

// A file larger than 4 GB that is not stored as sparse, as in Docker's layers.
func TestLargeFile(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	const size = 4 << 30
	var head bytes.Buffer
	zeros, err := os.Open("/dev/zero")
	if err := errors.Join(err, tar.NewWriter(&head).WriteHeader(&tar.Header{Name: "large", Size: size + 512})); err != nil {
		t.Fatal(err)
	}
	defer zeros.Close()
	end := bytes.Repeat([]byte("x"), 512)
	in := ReadAhead(io.MultiReader(&head, io.LimitReader(zeros, size), bytes.NewReader(end), tarOf(t, file("next", "1"))))
	defer in.Close()
	top := t.TempDir()
	if err := Layer(in, top, nil); err != nil {
		t.Fatal(err)
	}
	tail, err := exec.Command("tail", "-c512", top+"/large").Output()
	if got := listTree(t, top, "%f:%s"); got != "large:4294967808 next:1" || !bytes.Equal(tail, end) {
		t.Errorf("there is %s, which ends with %q, %v", got, tail, err)
	}
}

func TestHardLinkToDeviceIsSkipped(t *testing.T) {
	in := tarOf(t, tar.Header{Name: "./null", Typeflag: tar.TypeChar}, tar.Header{Name: "link", Typeflag: tar.TypeLink, Linkname: "null"})
	if err := Layer(in, t.TempDir(), nil); err != nil {
		t.Error(err)
	}
}
