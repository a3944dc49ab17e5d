"""No test relies on the speed of the machine in one of the ways that its source shows."""

import ast
import re
from collections.abc import Iterator
from textwrap import dedent

import pytest

from support.paths import ROOT

MIN_DEADLINE_S = 20
MIN_MILLISECONDS = 100  # in a file that uses Playwright, a smaller timeout is in seconds

SHORT_DEADLINE = (
    f"a deadline below {MIN_DEADLINE_S} s: use DEADLINE_S of support.waiting. If the deadline must"
    " end before a timeout of the product, make that timeout endless. To show that nothing happens,"
    " wait inside `pytest.raises(TimeoutError)`."
)
SINGLE_PROBE = (
    "/readyz is asked once, but its checks may time out: use until_readiness of support.readiness."
)
UNGUARDED_ROUTE = (
    "the error of a route's handler can fail the next test: use intercept or route_once of"
    " support.browser."
)
REMOVED_ROUTE = "a request can hang while Playwright removes a route: let the handler fall back."

DEADLINE_KEYWORDS = {"within_s", "timeout", "timeoutMS"}
"""The product names its own arguments ``timeout_s`` and ``wait_s``, and they may be short."""
DEADLINE_POSITIONS = {
    "asyncio.wait_for": 1,
    "asyncio.timeout": 0,
    "aiohttp.ClientTimeout": 0,
    "pytest.mark.timeout": 0,
}
WAITING_METHODS = {"wait", "join", "result", "receive"}  # their first argument is the deadline
EXPIRY_ERRORS = {"TimeoutError", "TimeoutExpired", "AssertionError"}  # the last one from `until`

CANDIDATE = re.compile(
    r"readyz|route\(|Timeout\("
    r"|(within_s=|timeout\()(?!DEADLINE_S|[2-9]\d|\d{3})"
    r"|timeout(MS)?=(?!DEADLINE_S)"
    r"|asyncio\.wait_for\((?!.*, DEADLINE_S\))"
    r"|\.(wait|join|result|receive)\([0-9A-Z]"
)
"""Only files with a match are parsed, because parsing all of them takes seconds."""


class Source:
    """A parsed file, and the rules that its calls must follow."""

    def __init__(self, text: str) -> None:
        tree = ast.parse(text)
        self._uses_playwright = "playwright" in text
        self._constants = _constants(tree)
        self._calls = list(_calls(tree, ()))
        self._polled_names: set[str] = set()
        for call, parents in self._calls:
            if _name(call.func) == "until":
                self._polled_names |= _names_in(call)
            elif any(isinstance(parent, ast.While) for parent in parents):
                self._polled_names |= _names_in(call.func)

    def violations(self) -> Iterator[tuple[int, str]]:
        """Yield the line and the remedy of each violation."""
        for call, parents in self._calls:
            if self._has_short_deadline(call) and not any(map(_expects_expiry, parents)):
                yield call.lineno, SHORT_DEADLINE
            if _asks_for_readiness(call) and not any(map(self._repeats, parents)):
                yield call.lineno, SINGLE_PROBE
            if _name(call.func).endswith(".route") and not any(map(_is_intercept, parents)):
                yield call.lineno, UNGUARDED_ROUTE
            if _name(call.func).endswith(".unroute"):
                yield call.lineno, REMOVED_ROUTE

    def _has_short_deadline(self, call: ast.Call) -> bool:
        for keyword, argument in _deadlines(call):
            value = self._constants.get(_name(argument), _number(argument))
            if not value:  # it is computed, or 0, which means "do not wait" or "no limit"
                continue
            in_seconds = value < MIN_MILLISECONDS or _name(argument).endswith("_S")
            is_playwright_timeout = self._uses_playwright and keyword == "timeout"
            if keyword == "timeoutMS" or (is_playwright_timeout and not in_seconds):
                value /= 1000
            if value < MIN_DEADLINE_S:
                return True
        return False

    def _repeats(self, node: ast.AST) -> bool:
        """Return whether *node* runs its content until a condition holds."""
        match node:
            case ast.While() | ast.Call(func=ast.Name(id="until")):
                return True
            case ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name):
                return name in self._polled_names
        return False


Parents = tuple[ast.AST, ...]


def _calls(node: ast.AST, parents: Parents) -> Iterator[tuple[ast.Call, Parents]]:
    """Yield each call in *node*, with the nodes that enclose it."""
    if isinstance(node, ast.Call):
        yield node, parents
    parents = (*parents, node)
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, ast.Name | ast.Constant):  # these contain no call
            yield from _calls(child, parents)


def _name(node: ast.AST) -> str:
    """Return a name such as ``asyncio.timeout``, or nothing for another kind of node."""
    match node:
        case ast.Name(id=name):
            return name
        case ast.Attribute(value=owner, attr=name):
            return f"{_name(owner)}.{name}"
    return ""


def _names_in(node: ast.AST) -> set[str]:
    """Return the last part of each name in *node*."""
    return {_name(each).rpartition(".")[2] for each in ast.walk(node)}


def _number(node: ast.AST | None) -> float | None:
    match node:
        case ast.Constant(value=int(value) | float(value)):
            return value
    return None


def _constants(tree: ast.Module) -> dict[str, float | None]:
    constants = {}
    for statement in tree.body:
        match statement:
            case ast.Assign(targets=[ast.Name(id=name)]) | ast.AnnAssign(target=ast.Name(id=name)):
                constants[name] = _number(statement.value)
    return constants


def _deadlines(call: ast.Call) -> Iterator[tuple[str, ast.expr]]:
    """Yield the keyword, if there is one, and the value of each deadline in *call*."""
    function = _name(call.func)
    for keyword in call.keywords:
        is_total = keyword.arg == "total" and function == "aiohttp.ClientTimeout"
        if keyword.arg in DEADLINE_KEYWORDS or is_total:
            yield keyword.arg, keyword.value
    position = DEADLINE_POSITIONS.get(function)
    if function.rpartition(".")[2] in WAITING_METHODS:
        position = 0
    if position is not None and position < len(call.args):
        yield "", call.args[position]


def _expects_expiry(node: ast.AST) -> bool:
    """Return whether *node* expects or tolerates that a deadline in it expires."""
    match node:
        case ast.With(items=items) | ast.AsyncWith(items=items):
            catchers = [item for item in items if _names_in(item) & {"raises", "suppress"}]
        case ast.Try(handlers=handlers):
            catchers = [handler.type for handler in handlers if handler.type]
        case _:
            return False
    return any(_names_in(catcher) & EXPIRY_ERRORS for catcher in catchers)


def _asks_for_readiness(call: ast.Call) -> bool:
    for argument in call.args:
        match argument:
            case ast.Constant(value=str(text)) | ast.JoinedStr(values=[*_, ast.Constant(text)]):
                if text.endswith("/readyz"):
                    return True
    return False


def _is_intercept(node: ast.AST) -> bool:
    return isinstance(node, ast.AsyncFunctionDef) and node.name == "intercept"


def _violations(text: str) -> list[tuple[int, str]]:
    if not CANDIDATE.search(text):
        return []
    return list(Source(text).violations())


def test_no_test_depends_on_the_speed_of_the_machine() -> None:
    found = []
    for path in sorted((ROOT / "tests").rglob("*.py")):
        name = path.relative_to(ROOT)
        if name.is_relative_to("tests/bench") or path.samefile(__file__):
            continue
        found += [f"{name}:{line}: {remedy}" for line, remedy in _violations(path.read_text())]
    assert not found, "\n".join(found)


@pytest.mark.parametrize(
    ("statement", "remedy"),
    [
        ("await until(is_done, within_s=5)", SHORT_DEADLINE),
        ("await until(is_done, within_s=SHORT_S)", SHORT_DEADLINE),
        ("await asyncio.wait_for(task, 19.5)", SHORT_DEADLINE),
        ("async with asyncio.timeout(10): pass", SHORT_DEADLINE),
        ("await socket.receive(timeout=10)", SHORT_DEADLINE),
        ("event.wait(10)", SHORT_DEADLINE),
        ("aiohttp.ClientTimeout(total=10)", SHORT_DEADLINE),
        ("pytest.mark.timeout(10)", SHORT_DEADLINE),
        ("MongoClient(url, timeoutMS=10_000)", SHORT_DEADLINE),
        ("await expect(tile).to_be_visible(timeout=5000)", SHORT_DEADLINE),
        ("with pytest.raises(ValueError): event.wait(10)", SHORT_DEADLINE),
        ("await client.get('/readyz')", SINGLE_PROBE),
        ("async with http.get(f'{api.url}/readyz') as response: pass", SINGLE_PROBE),
        ("for api in apis: await api.request('GET', '/readyz')", SINGLE_PROBE),
        ("await page.route('**/session', refuse)", UNGUARDED_ROUTE),
        ("await page.unroute('**/session')", REMOVED_ROUTE),
    ],
)
def test_violation_is_found(statement: str, remedy: str) -> None:
    text = f"import playwright\nSHORT_S = 5\nasync def test():\n    {statement}"
    assert _violations(text) == [(4, remedy)]


def test_patient_waits_and_expected_timeouts_are_allowed() -> None:
    text = """
        import playwright

        async def test():
            await asyncio.wait_for(task, DEADLINE_S)
            await socket.receive(timeout=20)
            await expect(tile).to_be_visible(timeout=20_000)
            await client.wait(photo_id, timeout_s=0.02)
            await receiver.received("/hook", times=2)
            with pytest.raises(TimeoutError):
                await socket.receive(timeout=0.2)
            try:
                await socket.receive(timeout=1)
            except TimeoutError:
                pass

            async def is_ready():
                return await api.status("/readyz") == 200

            await until(is_ready)
            await until(lambda: api.json("/readyz"))

            async def probe():
                return await api.status("/readyz")

            while await probe() != 200:
                pass
    """
    assert _violations(dedent(text)) == []
