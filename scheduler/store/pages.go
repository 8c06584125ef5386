package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
)

// bbolt has checksums only for its meta pages. It trusts the others, and may panic at any later
// write if one is damaged. Its own Tx.Check panics on such pages, too, in a goroutine where that
// cannot be caught. So the structure of a file is checked here, before bbolt follows it.

// The layout of version 2 of bbolt's files, from its package internal/common. Sizes are in bytes.
const (
	pageHeader   = 16 // id (8), type (2), number of elements (2), number of further pages (4)
	elementSize  = 16 // in a branch: offset (4), key size (4), page (8); in a leaf: flags, offset, key size, value size (4 each)
	bucketHeader = 16 // root page (8), sequence (8); if the root is 0, a leaf follows

	branchPage, leafPage, metaPage, freelistPage = 0x01, 0x02, 0x04, 0x10

	metaRoot, metaFreelist, metaPages, metaTransaction, metaSum = 16, 32, 40, 48, 56 // offsets after the header

	longFreelist = 0xffff // as the number of elements: the first element has their number
)

func u16(b []byte) uint64 { return uint64(binary.NativeEndian.Uint16(b)) }
func u32(b []byte) uint64 { return uint64(binary.NativeEndian.Uint32(b)) }
func u64(b []byte) uint64 { return binary.NativeEndian.Uint64(b) }

// pages reads the pages of a database.
type pages struct {
	file io.ReaderAt
	size uint64 // of one page
	seen []bool // by id, whether it was found to be used or free
}

// checkPages checks that no page of a database has two uses, that elements are where bbolt puts
// them, and that keys are in order. It does not look into values.
func checkPages(file io.ReaderAt, size int64) error {
	p := pages{file: file, size: uint64(os.Getpagesize())}
	meta, err := p.meta()
	if err != nil {
		return err
	}
	count := u64(meta[metaPages:])
	if count > uint64(size)/p.size {
		return fmt.Errorf("of %d bytes %d are left", count*p.size, size)
	}
	p.seen = make([]bool, count)
	if err := p.freelist(u64(meta[metaFreelist:])); err != nil {
		return err
	}
	return p.tree(u64(meta[metaRoot:]), nil, &bucket{top: true})
}

// meta returns the newer of the two meta pages, of which each transaction writes one. If one is
// damaged, bbolt silently uses the other, and the newest transaction may be lost. An interrupted
// write does not damage a page, because the relevant part fits into one sector.
func (p *pages) meta() (newer []byte, _ error) {
	for id := range uint64(2) {
		page := make([]byte, pageHeader+metaSum+8)
		if _, err := p.file.ReadAt(page, int64(id*p.size)); err != nil {
			return nil, fmt.Errorf("read its page %d: %w", id, err)
		}
		meta, h := page[pageHeader:], fnv.New64a()
		h.Write(meta[:metaSum])
		if h.Sum64() != u64(meta[metaSum:]) || u64(page) != id || u16(page[8:]) != metaPage {
			return nil, fmt.Errorf("the checksum or the header of its page %d is wrong", id)
		}
		if newer == nil || u64(meta[metaTransaction:]) > u64(newer[metaTransaction:]) {
			newer = meta
		}
	}
	return newer, nil
}

// claim notes that a page is used or free.
func (p *pages) claim(id uint64) error {
	switch {
	case id < 2 || id >= uint64(len(p.seen)):
		return fmt.Errorf("it refers to page %d, and has data in pages 2 to %d", id, len(p.seen)-1)
	case p.seen[id]:
		return fmt.Errorf("it refers to its page %d twice", id)
	}
	p.seen[id] = true
	return nil
}

// read claims and returns a page, with the further ones that belong to it.
func (p *pages) read(id uint64) ([]byte, error) {
	var page []byte
	for n := uint64(0); n == 0 || n <= u32(page[12:]); n++ {
		if err := p.claim(id + n); err != nil {
			return nil, err
		}
		page = append(page, make([]byte, p.size)...)
		if _, err := p.file.ReadAt(page[n*p.size:], int64((id+n)*p.size)); err != nil {
			return nil, fmt.Errorf("read its page %d: %w", id+n, err)
		}
	}
	if u64(page) != id {
		return nil, fmt.Errorf("its page %d has the number %d", id, u64(page))
	}
	return page, nil
}

// freelist claims the free pages.
func (p *pages) freelist(id uint64) error {
	page, err := p.read(id)
	if err != nil {
		return err
	}
	count, ids := u16(page[10:]), page[pageHeader:]
	if count == longFreelist {
		count, ids = u64(ids), ids[8:]
	}
	if u16(page[8:]) != freelistPage || count > uint64(len(ids)/8) {
		return fmt.Errorf("its page %d is no list of free pages", id)
	}
	for i := range count {
		if err := p.claim(u64(ids[8*i:])); err != nil {
			return err
		}
	}
	return nil
}

// bucket is a tree of keys that is being checked.
type bucket struct {
	top  bool   // its values are the other buckets
	logs bool   // its keys are indexes of entries
	last []byte // the greatest key so far
}

// tree checks a page and all below it. first is the key that its parent has for it; nil for a root.
func (p *pages) tree(id uint64, first []byte, b *bucket) error {
	page, err := p.read(id)
	if err != nil {
		return err
	}
	return p.node(id, page, first, b)
}

// node is tree for a page that has been read, or that is a value in the page id.
func (p *pages) node(id uint64, page, first []byte, b *bucket) error {
	all, err := elements(page)
	if err != nil {
		return fmt.Errorf("its page %d %w", id, err)
	}
	if first != nil && (len(all) == 0 || !bytes.Equal(all[0].key, first)) {
		return fmt.Errorf("its page %d does not begin with the key that leads there", id)
	}
	for _, e := range all {
		if u16(page[8:]) == branchPage {
			err = p.tree(e.child, e.key, b)
		} else {
			err = p.leaf(id, e, b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// leaf checks an element of a leaf. raft-boltdb has two buckets, and would silently replace one
// whose name has changed by an empty one.
func (p *pages) leaf(id uint64, e element, b *bucket) error {
	if bytes.Compare(e.key, b.last) <= 0 {
		return fmt.Errorf("the keys of its page %d are out of order", id)
	}
	b.last = e.key
	name := string(e.key)
	switch {
	case b.logs && len(e.key) != 8:
		return fmt.Errorf("its page %d has a key that is no index", id)
	case !b.top && !e.bucket:
		return nil
	case b.top != e.bucket, name != "conf" && name != "logs", len(e.value) < bucketHeader:
		return fmt.Errorf("its page %d has an invalid bucket", id)
	case u64(e.value) == 0:
		return p.node(id, e.value[bucketHeader:], nil, &bucket{logs: name == "logs"})
	}
	return p.tree(u64(e.value), nil, &bucket{logs: name == "logs"})
}

// element is a key with a child in a branch, or with a value in a leaf.
type element struct {
	key, value []byte
	child      uint64
	bucket     bool // the value is one
}

// elements parses a branch or a leaf. Keys and values follow the table of elements without gaps.
// An error is a sentence without its subject.
func elements(page []byte) ([]element, error) {
	if len(page) < pageHeader {
		return nil, errors.New("is cut short")
	}
	kind, count, size := u16(page[8:]), u16(page[10:]), uint64(len(page))
	next := pageHeader + count*elementSize
	switch {
	case kind != branchPage && kind != leafPage:
		return nil, fmt.Errorf("has the wrong type %#x", kind)
	case next > size, count == 0 && (kind == branchPage || len(bytes.TrimLeft(page[next:], "\x00")) > 0):
		return nil, fmt.Errorf("cannot have %d elements", count)
	}
	all := make([]element, count)
	for i := range count {
		at := pageHeader + i*elementSize
		raw, e := page[at:], &all[i]
		var offset, key, value uint64
		if kind == branchPage {
			offset, key, e.child = u32(raw), u32(raw[4:]), u64(raw[8:])
		} else {
			e.bucket, offset, key, value = u32(raw)&1 != 0, u32(raw[4:]), u32(raw[8:]), u32(raw[12:])
		}
		if at+offset != next || key == 0 || next+key+value > size {
			return nil, fmt.Errorf("has its element %d in the wrong place", i)
		}
		e.key, e.value = page[next:][:key], page[next+key:][:value]
		next += key + value
	}
	return all, nil
}
