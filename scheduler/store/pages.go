package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
)

// bbolt has checksums only for its meta pages. It trusts the others, and may panic at any later
// write if one is damaged. Its own Tx.Check panics on such pages, too, in a goroutine where that
// cannot be caught. So the structure of a file is checked here, before bbolt follows it.

// The layout of version 2 of bbolt's files, from its package internal/common. Sizes are in bytes.
const (
	pageHeaderSize   = 16
	elementSize      = 16
	bucketHeaderSize = 16 // root page (8), sequence (8); if the root is 0, a leaf follows
	pageIDSize       = 8

	// Offsets in a page header.
	headerID       = 0
	headerType     = 8
	headerCount    = 10 // number of elements
	headerOverflow = 12 // number of further pages

	// Offsets in an element of a branch.
	branchKeyOffset = 0 // distance from the element to its key
	branchKeySize   = 4
	branchChild     = 8

	// Offsets in an element of a leaf.
	leafFlags     = 0
	leafKeyOffset = 4 // distance from the element to its key, which the value follows
	leafKeySize   = 8
	leafValueSize = 12

	bucketFlag = 0x01 // in leafFlags: the value is a bucket

	// Page types.
	branchPage   = 0x01
	leafPage     = 0x02
	metaPage     = 0x04
	freelistPage = 0x10

	// Offsets in a meta page, after the header.
	metaPageSize    = 8
	metaRoot        = 16
	metaFreelist    = 32
	metaPages       = 40
	metaTransaction = 48
	metaSum         = 56

	longFreelist = 0xffff // element count which means that the first element holds the real count
)

func u16(b []byte) uint64 { return uint64(binary.NativeEndian.Uint16(b)) }
func u32(b []byte) uint64 { return uint64(binary.NativeEndian.Uint32(b)) }
func u64(b []byte) uint64 { return binary.NativeEndian.Uint64(b) }

// pageChecker reads and checks the pages of a database.
type pageChecker struct {
	file     io.ReaderAt
	pageSize uint64 // page size in bytes
	seen     []bool // by page id: whether the page was found in a tree or in the freelist
}

// checkPages checks that no page of a database is referenced twice, that elements are laid out
// as bbolt writes them, and that keys are in order. It does not inspect values.
func checkPages(file io.ReaderAt, size int64) error {
	p := pageChecker{file: file}
	meta, err := p.readMeta()
	if err != nil {
		return err
	}
	count := u64(meta[metaPages:])
	if count > uint64(size)/p.pageSize {
		return fmt.Errorf("file is truncated (expected %d bytes, found %d)", count*p.pageSize, size)
	}
	p.seen = make([]bool, count)
	if err := p.checkFreelist(u64(meta[metaFreelist:])); err != nil {
		return err
	}
	return p.checkTree(u64(meta[metaRoot:]), nil, &bucket{isRoot: true})
}

// readMeta returns the newer of the two meta pages, of which each transaction writes one. If one is
// damaged, bbolt silently uses the other, and the newest transaction may be lost. An interrupted
// write does not damage a page, because the relevant part fits into one sector.
func (p *pageChecker) readMeta() (newer []byte, err error) {
	for id := range uint64(2) {
		page := make([]byte, pageHeaderSize+metaSum+8)
		if _, err := p.file.ReadAt(page, int64(id*p.pageSize)); err != nil {
			return nil, fmt.Errorf("read page %d: %w", id, err)
		}
		meta, h := page[pageHeaderSize:], fnv.New64a()
		h.Write(meta[:metaSum])
		if h.Sum64() != u64(meta[metaSum:]) || u64(page[headerID:]) != id || u16(page[headerType:]) != metaPage {
			return nil, fmt.Errorf("page %d has an invalid checksum or header", id)
		}
		p.pageSize = u32(meta[metaPageSize:]) // set by the kernel on which the file was created
		if p.pageSize < uint64(len(page)) {
			return nil, fmt.Errorf("page %d has an invalid page size %d", id, p.pageSize)
		}
		if newer == nil || u64(meta[metaTransaction:]) > u64(newer[metaTransaction:]) {
			newer = meta
		}
	}
	return newer, nil
}

// markSeen records that a page is in use or free. It fails if the page is out of range or was
// seen before.
func (p *pageChecker) markSeen(id uint64) error {
	switch {
	case id < 2 || id >= uint64(len(p.seen)):
		return fmt.Errorf("reference to page %d is out of range (2 to %d)", id, len(p.seen)-1)
	case p.seen[id]:
		return fmt.Errorf("page %d is referenced twice", id)
	}
	p.seen[id] = true
	return nil
}

// read returns a page with its overflow pages, and marks them as seen.
func (p *pageChecker) read(id uint64) ([]byte, error) {
	var page []byte
	for n := uint64(0); n == 0 || n <= u32(page[headerOverflow:]); n++ {
		if err := p.markSeen(id + n); err != nil {
			return nil, err
		}
		page = append(page, make([]byte, p.pageSize)...)
		if _, err := p.file.ReadAt(page[n*p.pageSize:], int64((id+n)*p.pageSize)); err != nil {
			return nil, fmt.Errorf("read page %d: %w", id+n, err)
		}
	}
	if u64(page[headerID:]) != id {
		return nil, fmt.Errorf("page %d has the wrong ID %d", id, u64(page[headerID:]))
	}
	return page, nil
}

// checkFreelist checks the freelist and marks the free pages as seen.
func (p *pageChecker) checkFreelist(id uint64) error {
	page, err := p.read(id)
	if err != nil {
		return err
	}
	count, ids := u16(page[headerCount:]), page[pageHeaderSize:]
	if count == longFreelist {
		count, ids = u64(ids), ids[pageIDSize:]
	}
	if u16(page[headerType:]) != freelistPage || count > uint64(len(ids)/pageIDSize) {
		return fmt.Errorf("page %d is not a freelist", id)
	}
	for i := range count {
		if err := p.markSeen(u64(ids[i*pageIDSize:])); err != nil {
			return err
		}
	}
	return nil
}

// bucket is a tree of keys that is being checked.
type bucket struct {
	isRoot  bool   // the root bucket, whose values are the other buckets
	isLogs  bool   // its keys are indexes of entries
	lastKey []byte // the greatest key so far
}

// checkTree checks a page and its descendants. first is the page's key in its parent, or nil
// for a root.
func (p *pageChecker) checkTree(id uint64, first []byte, b *bucket) error {
	page, err := p.read(id)
	if err != nil {
		return err
	}
	return p.checkNode(id, page, first, b)
}

// checkNode is like checkTree for a page that has been read, or that is inlined in page id.
func (p *pageChecker) checkNode(id uint64, page, first []byte, b *bucket) error {
	elems, err := parseElements(page)
	if err != nil {
		return fmt.Errorf("page %d %w", id, err)
	}
	if first != nil && (len(elems) == 0 || !bytes.Equal(elems[0].key, first)) {
		return fmt.Errorf("the first key of page %d does not match its parent", id)
	}
	for _, e := range elems {
		if u16(page[headerType:]) == branchPage {
			err = p.checkTree(e.child, e.key, b)
		} else {
			err = p.checkLeaf(id, e, b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkLeaf checks an element of a leaf. raft-boltdb has two buckets, and would silently replace one
// whose name has changed by an empty one.
func (p *pageChecker) checkLeaf(id uint64, e element, b *bucket) error {
	if bytes.Compare(e.key, b.lastKey) <= 0 {
		return fmt.Errorf("the keys of page %d are out of order", id)
	}
	b.lastKey = e.key
	name := string(e.key)
	switch {
	case b.isLogs && len(e.key) != 8:
		return fmt.Errorf("page %d has a key that is not a log index", id)
	case !b.isRoot && !e.isBucket:
		return nil
	case b.isRoot != e.isBucket, name != "conf" && name != "logs", len(e.value) < bucketHeaderSize:
		return fmt.Errorf("page %d has an invalid bucket", id)
	case u64(e.value) == 0:
		return p.checkNode(id, e.value[bucketHeaderSize:], nil, &bucket{isLogs: name == "logs"})
	}
	return p.checkTree(u64(e.value), nil, &bucket{isLogs: name == "logs"})
}

// element is a key with a child in a branch, or with a value in a leaf.
type element struct {
	key, value []byte
	child      uint64
	isBucket   bool // whether the value is a bucket
}

// parseElements parses a branch or a leaf page. Keys and values follow the table of elements
// without gaps. The caller prefixes an error with the page's name.
func parseElements(page []byte) ([]element, error) {
	if len(page) < pageHeaderSize {
		return nil, errors.New("is truncated")
	}
	kind, count, size := u16(page[headerType:]), u16(page[headerCount:]), uint64(len(page))
	next := pageHeaderSize + count*elementSize
	switch {
	case kind != branchPage && kind != leafPage:
		return nil, fmt.Errorf("has the wrong type %#x", kind)
	case next > size, count == 0 && (kind == branchPage || len(bytes.TrimLeft(page[next:], "\x00")) > 0):
		return nil, fmt.Errorf("has an invalid element count %d", count)
	}
	elems := make([]element, count)
	for i := range count {
		pos := pageHeaderSize + i*elementSize
		raw, e := page[pos:], &elems[i]
		var offset, keySize, valueSize uint64
		if kind == branchPage {
			offset = u32(raw[branchKeyOffset:])
			keySize = u32(raw[branchKeySize:])
			e.child = u64(raw[branchChild:])
		} else {
			e.isBucket = u32(raw[leafFlags:])&bucketFlag != 0
			offset = u32(raw[leafKeyOffset:])
			keySize = u32(raw[leafKeySize:])
			valueSize = u32(raw[leafValueSize:])
		}
		if pos+offset != next || keySize == 0 || next+keySize+valueSize > size {
			return nil, fmt.Errorf("has an invalid offset for element %d", i)
		}
		e.key = page[next:][:keySize]
		e.value = page[next+keySize:][:valueSize]
		next += keySize + valueSize
	}
	return elems, nil
}
