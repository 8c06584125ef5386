package place

// tree finds items with enough free resources without examining all items. It is a binary tree in
// an array, as in a heap: the items are the leaves, and each inner node has the maximum of each
// resource below it. A subtree whose maxima are too small has no fit. The converse is false,
// because the maxima may come from different items, so a walk may have to backtrack.
type tree[T any] struct {
	maxima []amount // the root is at 1, the children of i are at 2i and 2i+1; the leaves are the upper half
	items  []*T
	free   []int // indexes of leaves without an item
	count  int   // number of items
}

func (t *tree[T]) add(item *T) (leaf int) {
	if len(t.free) == 0 {
		t.grow()
	}
	leaf = t.free[len(t.free)-1]
	t.free = t.free[:len(t.free)-1]
	t.items[leaf] = item
	t.count++
	return leaf
}

func (t *tree[T]) remove(leaf int) {
	t.set(leaf, amount{})
	t.items[leaf] = nil
	t.count--
	t.free = append(t.free, leaf)
}

// grow doubles the number of leaves.
func (t *tree[T]) grow() {
	old := len(t.items)
	before := t.maxima
	t.items = append(t.items, make([]*T, max(1, old))...)
	t.maxima = make([]amount, 2*len(t.items))
	for leaf := len(t.items) - 1; leaf >= old; leaf-- { // descending, so that the lowest is taken first
		t.free = append(t.free, leaf)
	}
	for leaf := range old {
		t.set(leaf, before[old+leaf])
	}
}

// set updates the free resources of an item.
func (t *tree[T]) set(leaf int, value amount) {
	i := len(t.items) + leaf
	for t.maxima[i] != value {
		t.maxima[i] = value
		i /= 2
		if i == 0 {
			return
		}
		value = maxAmount(&t.maxima[2*i], &t.maxima[2*i+1])
	}
}

// root returns the maximum of each resource over all items.
func (t *tree[T]) root() *amount {
	if len(t.maxima) == 0 {
		return &amount{}
	}
	return &t.maxima[1]
}

// branchOrder decides which subtree is searched first, given the maxima of both; true means the
// second.
type branchOrder func(first, second *amount) bool

func inOrder(_, _ *amount) bool { return false }

// walk calls visit for the items that have at least want, until visit returns true.
func (t *tree[T]) walk(want *amount, order branchOrder, visit func(*T) (done bool)) {
	if len(t.items) > 0 {
		t.walkFrom(1, want, order, visit)
	}
}

func (t *tree[T]) walkFrom(i int, want *amount, order branchOrder, visit func(*T) bool) (done bool) {
	switch {
	case !t.maxima[i].covers(want):
		return false
	case i >= len(t.items):
		item := t.items[i-len(t.items)]
		return item != nil && visit(item)
	}
	first, second := 2*i, 2*i+1
	if order(&t.maxima[first], &t.maxima[second]) {
		first, second = second, first
	}
	return t.walkFrom(first, want, order, visit) || t.walkFrom(second, want, order, visit)
}
