# The parts of Python 2's built-ins and standard library that differ in Python 3, and
# pystachio's Ref.
import collections.abc
import importlib
import importlib.machinery
import itertools
import re
import string
import sys
import types
import typing
import warnings


class Float2(float):
    """A float that is formatted with 12 significant digits, except by repr."""

    def __str__(self) -> str:
        return format(float(self), '.12')

    def __format__(self, spec: str) -> str:
        has_type_or_precision = '.' in spec or re.search(r'[eEfFgGn%]$', spec)
        return format(float(self), spec if has_type_or_precision else spec + '.12')


def with_floats2(value: typing.Any) -> typing.Any:
    """Returns an argument of string formatting with Float2 in place of float."""
    if type(value) is tuple:
        return tuple(Float2(v) if type(v) is float else v for v in value)
    if type(value) is dict:
        return {k: Float2(v) if type(v) is float else v for k, v in value.items()}
    return Float2(value) if type(value) is float else value


def str2(value: object) -> str:
    return str(Float2(value) if type(value) is float else value)


def formatting2(function: typing.Any) -> typing.Any:
    """Makes str, format and str.format treat floats as in Python 2. Other functions are
    returned unchanged."""
    is_method = isinstance(function, types.BuiltinMethodType) and isinstance(function.__self__, str)
    is_builtin = function is str or function is format or function is str.format
    if is_builtin or is_method and function.__name__ == 'format':
        return lambda *args, **named: function(*with_floats2(args), **with_floats2(named))
    return function


def round2(number: float, ndigits: int = 0) -> float:
    """Rounds halves away from zero, and always returns a float."""
    import decimal
    exact = decimal.Decimal(float(number))
    if not exact.is_finite():
        return float(number)
    context = decimal.Context(prec=1000, rounding=decimal.ROUND_HALF_UP)
    unit = decimal.Decimal(1).scaleb(-max(-400, min(ndigits, 400)))
    return float(exact.quantize(unit, context=context))


BINARY_CODECS = (
    'base64', 'base_64', 'base64_codec', 'hex', 'hex_codec', 'zlib', 'zip', 'bz2', 'uu', 'quopri')


def codec_method2(value: typing.Union[str, bytes], name: str) -> typing.Callable[..., typing.Any]:
    """Returns the encode or decode method of a string, which also accepts codecs such as base64."""
    import codecs
    data = value.encode('utf-8', 'surrogateescape') if isinstance(value, str) else value

    def convert(encoding: str = 'utf-8', errors: str = 'strict') -> typing.Any:
        codec = encoding.lower().replace('-', '_')
        if codec in BINARY_CODECS:
            return getattr(codecs, name)(data, codec).decode('utf-8', 'surrogateescape')
        if codec in ('rot13', 'rot_13'):
            return codecs.encode(data.decode(), 'rot13')
        if codec == 'string_escape':
            return getattr(codecs, 'escape_' + name)(data)[0].decode('utf-8', 'surrogateescape')
        return getattr(data if name == 'decode' else value, name)(encoding, errors)
    return convert


# The modules that have the contents of each Python 2 module.
RENAMED_MODULES: typing.Dict[str, typing.List[str]] = {
    '__builtin__': ['builtins'],
    'commands': ['subprocess'],
    'ConfigParser': ['configparser'],
    'Cookie': ['http.cookies'],
    'cookielib': ['http.cookiejar'],
    'copy_reg': ['copyreg'],
    'cPickle': ['pickle'],
    'cStringIO': ['io'],
    'exceptions': ['builtins'],
    'HTMLParser': ['html.parser'],
    'httplib': ['http.client'],
    'imp': [],
    'md5': ['hashlib'],
    'pipes': ['shlex'],
    'Queue': ['queue'],
    'sets': [],
    'sha': ['hashlib'],
    'SocketServer': ['socketserver'],
    'StringIO': ['io'],
    'thread': ['_thread'],
    'urllib2': ['urllib.parse', 'urllib.error', 'urllib.request'],
    'urlparse': ['urllib.parse'],
    'UserDict': ['collections'],
    'UserList': ['collections'],
    'xmlrpclib': ['xmlrpc.client'],
}


def load_source(name: str, pathname: str, file: object = None) -> types.ModuleType:
    """Replaces imp.load_source, which Python 3.12 has removed."""
    module = sys.modules.setdefault(name, types.ModuleType(name))
    module.__file__ = pathname
    importlib.machinery.SourceFileLoader(name, pathname).exec_module(module)
    return module


def renamed_members(name: str) -> typing.Dict[str, typing.Any]:
    """Returns the contents of a Python 2 module."""
    members: typing.Dict[str, typing.Any] = {}
    for source in RENAMED_MODULES[name]:
        module = importlib.import_module(source)
        members.update((k, v) for k, v in vars(module).items() if not k.startswith('_'))
    if name == 'ConfigParser':
        members['RawConfigParser'].readfp = (
            lambda self, fp, filename=None: self.read_file(fp, filename))
        members['SafeConfigParser'] = members['ConfigParser']
    elif name == 'imp':
        members.update(
            load_source=load_source, new_module=types.ModuleType, reload=importlib.reload)
    elif name == 'md5':
        members['new'] = members['md5']
    elif name == 'sha':
        members['new'] = members['sha'] = members['sha1']
    elif name == 'sets':
        members.update(Set=set, ImmutableSet=frozenset)
    return members


class RenamedModules:
    """Imports Python 2 modules that nothing else provides."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> typing.Any:
        if name not in RENAMED_MODULES:
            return None
        return importlib.machinery.ModuleSpec(name, typing.cast(typing.Any, self))

    def create_module(self, spec: object) -> None:
        """Selects the default, an empty module."""

    def exec_module(self, module: types.ModuleType) -> None:
        vars(module).update(renamed_members(module.__name__))


def urllib_member(name: str) -> typing.Any:
    """Finds a function of Python 2's urllib in the submodule that has it now."""
    submodules = ('error', 'parse', 'request', 'response', 'robotparser')
    if not name.startswith('_') and name not in submodules:
        for source in ('urllib.parse', 'urllib.request'):
            module = importlib.import_module(source)
            if hasattr(module, name):
                return getattr(module, name)
    raise AttributeError("module 'urllib' has no attribute %r" % name)


def install_library2() -> None:
    """Makes the Python 2 names of modules and of their members available."""
    warnings.filterwarnings('ignore', message='.*invalid (octal )?escape sequence')
    sys.meta_path.append(RenamedModules())
    vars(importlib.import_module('urllib')).update(__getattr__=urllib_member)
    vars(sys).update(maxint=sys.maxsize)
    vars(itertools).update(
        izip=zip, imap=map, ifilter=filter, ifilterfalse=itertools.filterfalse,
        izip_longest=itertools.zip_longest)
    vars(collections).update(
        (name, getattr(collections.abc, name))
        for name in collections.abc.__all__ if name != 'ByteString')
    vars(string).update(
        (name, getattr(str, name))
        for name in ('find', 'lower', 'replace', 'split', 'strip', 'upper', 'zfill'))
    vars(string).update(
        letters=string.ascii_letters, lowercase=string.ascii_lowercase,
        uppercase=string.ascii_uppercase, maketrans=str.maketrans, atoi=int, atof=float,
        join=lambda words, sep=' ': sep.join(words))


class Ref:
    """The name in a template, such as profile.size. It can be a key in bindings."""

    def __init__(self, address: str) -> None:
        self._address = address.lstrip('.')

    @classmethod
    def from_address(cls, address: str) -> 'Ref':
        return cls(address)

    @classmethod
    def wrap(cls, value: typing.Union[str, 'Ref']) -> 'Ref':
        return value if isinstance(value, Ref) else cls(value)

    def address(self) -> str:
        return self._address

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Ref) and self._address == other._address

    def __hash__(self) -> int:
        return hash(self._address)

    def __repr__(self) -> str:
        return 'Ref(%s)' % self._address

    def __str__(self) -> str:
        return '{{%s}}' % self._address
