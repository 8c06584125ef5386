# What makes Python 3 run a file as Python 2 did.
import ast
import itertools
import os

calls = []  # the place of each call in the files, and those of its named arguments


class Python2(ast.NodeTransformer):
    """Rewrites a file so that it means what it meant in Python 2, and marks its calls."""

    def __init__(self, path, tree):
        self.path = path
        self.floors = not any(isinstance(n, ast.ImportFrom) and n.module == '__future__' and
                              any(a.name == 'division' for a in n.names) for n in tree.body)

    def calling(self, node, function, *args):
        new = ast.Call(ast.Name(function, ast.Load()), list(args), [])
        return ast.fix_missing_locations(ast.copy_location(new, node))

    def place(self, node):
        return self.path, node.lineno, node.col_offset + 1

    def visit_Call(self, node):
        self.generic_visit(node)
        fields = {}
        for k in node.keywords:
            if k.arg:  # before Python 3.9 only its value has a place
                fields[k.arg] = self.place(k if hasattr(k, 'lineno') else k.value)
        calls.append((self.place(node), fields))
        node.func = self.calling(node.func, ' located', ast.Constant(len(calls) - 1), node.func)
        return node

    def visit_BinOp(self, node):
        self.generic_visit(node)
        if isinstance(node.op, ast.Div) and self.floors:
            return self.calling(node, ' divided', node.left, node.right)
        return node

    def visit_AugAssign(self, node):
        self.generic_visit(node)
        if isinstance(node.op, ast.Div) and self.floors:
            node.value = self.calling(node.value, ' divisor', node.value)
        return node

    def visit_Attribute(self, node):
        self.generic_visit(node)
        if isinstance(node.ctx, ast.Load) and node.attr in methods:
            return self.calling(node, ' method', node.value, ast.Constant(node.attr))
        return node


def located(index, function):
    """Returns the function. If it is one of ours, it knows where it is called."""
    if not isinstance(function, (StructType, Struct)) and getattr(function, '__module__', None) != __name__:
        return function

    def known(*args, **named):
        before = call.place, call.fields
        call.place, call.fields = calls[index]
        try:
            return function(*args, **named)
        finally:
            call.place, call.fields = before
    return known


def divided(a, b):
    return a // b if isinstance(a, int) and isinstance(b, int) else a / b


class Divisor:
    """The right side of /=, whatever the left one is."""

    def __init__(self, value):
        self.value = value

    def __rtruediv__(self, other):
        return divided(other, self.value)


def filtered(function, values):
    kept = list(filter(function, values))
    return ''.join(kept) if isinstance(values, str) else tuple(kept) if isinstance(values, tuple) else kept


def mapped(function, *lists):
    function = function or (lambda *row: row if len(row) > 1 else row[0])
    return [function(*row) for row in itertools.zip_longest(*lists)]


class AnyText(type):
    def __instancecheck__(cls, value):
        return isinstance(value, str)


class Unicode(str, metaclass=AnyText):
    """Python 2's unicode, which also decodes what is a text already."""

    def __new__(cls, value='', *how, **named):
        return value.decode(*how, **named) if isinstance(value, bytes) else str(value)


methods = {'items': 'items', 'keys': 'keys', 'values': 'values', 'iteritems': 'items', 'iterkeys': 'keys', 'itervalues': 'values', 'has_key': '__contains__'}


def method(value, name):
    if not isinstance(value, dict) and value is not os.environ:
        return getattr(value, name)
    of_dict = getattr(value, methods[name])
    return of_dict if name == 'has_key' else lambda: list(of_dict())


def listing(function):
    return lambda *args: list(function(*args))
