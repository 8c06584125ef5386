package unpack

import (
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// pack runs a shell command that writes the file ../a, and returns that file. The command runs in
// a directory with a program, a text and an empty directory.
func pack(t *testing.T, command string) (source string, archive []byte) {
	t.Helper()
	for _, program := range []string{"bzip2", "xz", "zip", "zstd"} {
		needs.Program(t, program)
	}
	dir := t.TempDir()
	cmd := exec.Command("sh", "-ec", "mkdir -p src/bin src/empty; cd src; cp /bin/true bin; seq 3000 >text; "+command+"; [ -e ../a ] || mv ../a.* ../a")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "SEVENZIP="+needs.Program(t, "7zz", "7z")) // its names in Debian 12 and 13
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", command, err, out)
	}
	archive, err := os.ReadFile(dir + "/a")
	must(t, err)
	return dir + "/src", archive
}

func TestArchivesOfTools(t *testing.T) {
	needs.Time(t)
	for _, command := range []string{
		"tar c . | xz --x86 --lzma2 >../a",
		"tar c . | xz --delta --lzma2 --check=sha256 >../a",
		"tar c . | xz -T2 --block-size=8KiB >../a",
		"tar c . | split -b 10000 --filter=xz >../a",
		"tar c . | split -b 10000 --filter=gzip >../a",
		"tar c . | split -b 10000 --filter=bzip2 >../a",
		"tar c . | zstd --long >../a",
		"tar cz . >../a; echo >>../a",
		"tar cj . >../a; echo >>../a",
		"tar cJ . >../a; echo >>../a",
		"tar c --zstd . >../a; echo >>../a",
		`tar c --zstd . >../a; printf '\r\n' >>../a`,
		"tar cz . | dd conv=sync bs=10240 iflag=fullblock >../a",
		"tar cj . | dd conv=sync bs=10240 iflag=fullblock >../a",
		"tar cJ . | dd conv=sync bs=10240 iflag=fullblock >../a",
		"tar c --zstd . | dd conv=sync bs=10240 iflag=fullblock >../a",
		"tar cf ../a -g ../snapshot .",
		"zip -r -Z bzip2 ../a.zip .",
		"$SEVENZIP a -tzip -mm=xz ../a.zip .",
	} {
		source, archive := pack(t, command)
		dir, err := extract(t, archive)
		if out, diffErr := exec.Command("diff", "-r", source, dir+"/tree/app").CombinedOutput(); err != nil || diffErr != nil {
			t.Errorf("%s: %v: %s", command, err, out)
		}
	}
}

func TestUnsupportedArchives(t *testing.T) {
	for command, want := range map[string]string{
		"tar c . | xz --arm64 --lzma2 >../a":                   "xz filter",
		"$SEVENZIP a -tzip -mm=Deflate64 ../a.zip .":           "Deflate64",
		"$SEVENZIP a -tzip -mm=LZMA ../a.zip .":                "LZMA",
		"zip -r -P word ../a.zip .":                            "encrypt",
		"$SEVENZIP a ../a.7z .":                                "7z",
		"tar c . | xz --lzma2=dict=129MiB,mf=hc3 >../a":        "window of more than 128 MB",
		"tar c . | zstd --long=28 >../a":                       "window of more than 128 MB",
		"tar cM -L 30 -f ../first -f ../a -f ../last bin text": "multi-volume",
	} {
		_, archive := pack(t, command)
		_, err := extract(t, archive)
		if !errors.As(err, new(UnsupportedError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an UnsupportedError with %q", command, err, want)
		}
	}
}

// Damage is reported, also in the checksums that follow the end of a tar.
func TestCorruptArchives(t *testing.T) {
	for _, command := range []string{"tar cz", "tar cj", "tar cJ", "tar c --zstd", "tar cz -b 3000"} {
		_, archive := pack(t, command+" -f ../a text")
		for _, cut := range []int{1, 4, 9, len(archive) / 2} {
			if _, err := extractWithLimit(t, archive[:len(archive)-cut], 0); err == nil {
				t.Errorf("%s: no error without the last %d bytes", command, cut)
			}
			withNewline := append(slices.Clone(archive[:len(archive)-cut-1]), '\n')
			if _, err := extractWithLimit(t, withNewline, 0); err == nil {
				t.Errorf("%s: no error with a newline in place of the last %d bytes", command, cut+1)
			}
		}
		for _, back := range []int{2, 5, 30, len(archive) / 2} {
			archive[len(archive)-back] ^= 0x10
			if _, err := extractWithLimit(t, archive, 0); err == nil {
				t.Errorf("%s: no error with a changed byte %d before the end", command, back)
			}
			archive[len(archive)-back] ^= 0x10
		}
	}
}

func TestSparseFiles(t *testing.T) {
	for _, format := range []string{"gnu", "pax"} {
		source, archive := pack(t, "truncate -s 5M db; echo data >>db; truncate -s 9M db; tar cSf ../a --format="+format+" db")
		dir, err := extract(t, archive)
		must(t, err, exec.Command("cmp", source+"/db", dir+"/tree/app/db").Run())
		if used := allocated(t, dir); used > 1<<20 {
			t.Errorf("%s: the file uses %d bytes", format, used)
		}
	}
}

// allocated returns the disk usage of a tree.
func allocated(t *testing.T, path string) int64 {
	var st syscall.Stat_t
	must(t, syscall.Lstat(path, &st))
	total := st.Blocks * 512
	entries, _ := os.ReadDir(path) // fails for a file
	for _, e := range entries {
		total += allocated(t, path+"/"+e.Name())
	}
	return total
}
