# Runs a configuration and writes what it defines as JSON, as Aurora's client would print it
# but without defaults. Files were written for Python 2, and keep its meaning where Python 3
# can parse them.
#
# The configuration's text is on standard input.
#
# The result is in the descriptor that the first argument names. Its first line has the
# places of all further lines, each a file, a line and a column, and the bindings that were
# used; or an error.
import ast
import json
import os
import resource
import signal

# What a file has of values.py.
VALUES = 'Boolean Choice Default Empty Enum Environment Float Integer List Map Required String Struct'.split()

# Where files import from what they have without that.
MODULES = ('pystachio', 'apache.aurora.config.schema.base', 'apache.thermos.config.schema',
           'apache.thermos.config.schema_base', 'apache.thermos.config.schema_helpers',
           'gen.apache.aurora.api.constants', 'pystachio.base', 'pystachio.basic', 'pystachio.choice',
           'pystachio.composite', 'pystachio.container', 'pystachio.naming')


def importable(names):
    """Lets files import names from Aurora's modules."""
    module = type(sys)('schema')
    module.__dict__.update(names, Ref=Ref)
    for path in MODULES:
        while path:
            sys.modules[path] = module
            path = path.rpartition('.')[0]


class Reader:
    """Runs files in one namespace."""

    def __init__(self):
        self.paths, self.exported, self.sources = [], [], set()
        self.names = {name: globals()[name] for name in VALUES + schema_names}
        importable(self.names)
        import_with(self.run)
        install_library2()
        self.names.update(python2_names, __name__='configuration', include=self.include, export=self.export, execfile=self.run)

    def run(self, path, names=None):
        if path in self.paths:
            raise Mistake('%s includes itself' % path)
        try:
            with open(path, 'rb') as file:
                source = file.read()
        except OSError as error:
            raise Mistake('cannot read %s: %s' % (path, error.strerror))
        self.run_source(path, source, names)

    def run_source(self, path, source, names=None):
        self.sources.add(path)
        tree = ast.parse(source, path)
        tree = ast.fix_missing_locations(Python2(path, tree).visit(tree))
        self.paths.append(path)
        exec(compile(tree, path, 'exec', dont_inherit=True), self.names if names is None else names)
        self.paths.pop()

    def include(self, path):
        self.run(os.path.join(os.path.dirname(self.paths[-1]), path))

    def export(self, task):
        if isinstance(task, dict):
            task = Task(task)
        if not isinstance(task, Task):
            raise Mistake('export requires a Task, not %s' % kind_of(task))
        self.exported.append((task, call.place))

    def document(self):
        """Returns the name of the file's list and its values, each with its place."""
        jobs = self.names.get('jobs')
        if jobs is None and self.exported:
            return 'tasks', self.exported
        if jobs is None:
            raise Mistake('no jobs or tasks are defined: an .aurora file must set jobs = [...], and a .thermos file must call export(task)')
        if not isinstance(jobs, (list, tuple)):
            raise Mistake('jobs must be a list, not %s: use jobs = [...]' % kind_of(jobs))
        for job in jobs:
            if not isinstance(job, Job):
                raise Mistake('each element of jobs must be a Job or a Service, not %s' % kind_of(job))
        return 'jobs', [(job, job._place) for job in jobs]


class Writer:
    """Writes values as JSON, each field and each item on a line of its own."""

    def __init__(self):
        self.lines, self.places = [''], [None]

    def begin(self, place, text):
        self.lines.append(text)
        self.places.append(place)

    def list(self, values):
        self.lines[-1] += '['
        for i, (value, place) in enumerate(values):
            self.begin(place, ',' * (i > 0))
            self.value(value, place)
        self.lines[-1] += ']'

    def map(self, members):
        self.lines[-1] += '{'
        for i, (key, value, place) in enumerate(members):
            self.begin(place, ',' * (i > 0) + json.dumps(str(key)) + ': ')
            self.value(value, place)
        self.lines[-1] += '}'

    def value(self, value, place):
        if isinstance(value, Struct):
            written = [k for k in value._fields if value._data[k] is not Empty and (k in value._places or k in value._written)]
            self.map([(k, value._data[k], value._places.get(k, value._place) or place) for k in written])
        elif isinstance(value, Pairs):
            self.map([(k.get(), v, place) for k, v in value._pairs])
        elif isinstance(value, Items):
            self.list([(v, getattr(v, '_place', None) or place) if isinstance(v, Struct) else (v, place) for v in value._values])
        else:
            plain = value.get()
            self.lines[-1] += json.dumps(int(plain) if isinstance(plain, float) and plain.is_integer() else plain)


class Images(Value):
    """The docker of {{docker.image[name][tag]}}. The tag is resolved when the job is created or updated."""

    def find(self, name):
        return '%s:%s' % (name[1][1:], name[2][1:]) if len(name) == 3 and name[0] == '.image' else None


# What Aurora's client binds in every job.
CLIENT = {
    'mesos': {'role': '{{role}}', 'cluster': '{{cluster}}', 'environment': '{{environment}}'},
    'thermos': {'user': '{{role}}'},
    'docker': Images(),
}


class Given(Value):
    """The bindings of the command line, as NAME=VALUE. It notes which of them are used."""

    def __init__(self, bindings):
        self.table = {name_of(b.partition('=')[0]): b.partition('=') for b in bindings}
        self.used = set()

    def find(self, name):
        if name not in self.table:
            return None
        written, _, value = self.table[name]
        self.used.add(written)
        return value


def sentence_of(error):
    """Returns what an exception says to the author of a file."""
    if isinstance(error, Mistake):
        return str(error)
    if isinstance(error, SyntaxError):
        return 'Python 3 syntax error: %s' % error.msg
    if isinstance(error, RecursionError):
        return 'maximum recursion depth exceeded: check for a function or template that refers to itself'
    if isinstance(error, MemoryError):
        return 'evaluation exceeded the memory limit'
    if isinstance(error, KeyboardInterrupt):
        return 'evaluation timed out at this line'
    if isinstance(error, BrokenPipeError):
        return 'evaluation exceeded the output limit'
    if isinstance(error, BytesWarning):
        return 'bytes cannot be used as a string in Python 3: call .decode() first'
    if isinstance(error, SystemExit):
        return 'the file called exit with status %s' % error.code
    return '%s: %s' % (type(error).__name__, error)


def place_of(error, reader, path):
    """Returns where in the files an exception was raised."""
    if isinstance(error, SyntaxError) and error.filename in reader.sources:
        return error.filename, error.lineno or 1, max(1, error.offset or 1)
    if getattr(error, 'place', None):
        return error.place
    place, at = (path, 1, 1), error.__traceback__
    while at:
        if at.tb_frame.f_code.co_filename in reader.sources:
            place = at.tb_frame.f_code.co_filename, at.tb_lineno, 1
        at = at.tb_next
    return place


def limit(kind, most):
    hard = resource.getrlimit(kind)[1]
    resource.setrlimit(kind, (most if hard == resource.RLIM_INFINITY else min(most, hard), hard))


def read(path, seconds, memory, given):
    """Returns the two parts of the result."""
    signal.signal(signal.SIGXCPU, signal.default_int_handler)
    limit(resource.RLIMIT_CPU, seconds)
    limit(resource.RLIMIT_AS, memory)
    reader, writer = Reader(), Writer()
    try:
        reader.run_source(path, sys.stdin.buffer.read())
        sys.stdout.flush()
        name, values = reader.document()
        writer.map([])
        writer.lines[-1] = '{"%s": ' % name
        writer.list([(value.bind(given).in_scope(CLIENT)._expanded(), place) for value, place in values])
        writer.lines[-1] += '}'
    except BaseException as error:
        return {'error': place_of(error, reader, path) + (sentence_of(error),)}, []
    return {'places': [p or (path, 1, 1) for p in writer.places], 'used': sorted(given.used)}, writer.lines


def main(descriptor, path, seconds, memory, *bindings):
    head, lines = read(path, int(seconds), int(memory), Given(bindings))
    with open(int(descriptor), 'w') as out:
        out.write('\n'.join([json.dumps(head)] + lines))


if len(sys.argv) > 2:
    main(*sys.argv[1:])
