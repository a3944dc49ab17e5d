"""Minify scripts and style sheets, and bundle JavaScript modules into one script.

This is written by hand so that users need neither Node nor a build step. rjsmin is no option,
because it changes template literals. Tests compare the result with that of esbuild.

Modules may use ``import { a, b as c } from "./path.js";``. Each export must begin a line and
declare one ``const``, ``function``, ``async function`` or ``class``. Top-level ``await`` is not
supported.
"""

import posixpath
import re
from collections.abc import Mapping
from typing import Final, NamedTuple

# A string in double or single quotes, which may contain backslash escapes.
_STRING: Final = r""""(?:\\[\s\S]|[^"\\\n])*"|'(?:\\[\s\S]|[^'\\\n])*'"""
_COMMENT: Final = r"/\*(?>[\s\S]*?\*/)"
_REGEX: Final = (
    r"(?:[(,=:\[!&|?>;]|\breturn)\s*"  # a token after which "/" cannot be a division
    r"/(?![/*])"  # the opening slash, unless it begins a comment
    r"(?:\\.|\[(?:\\.|[^]\\])*]|[^/\\\n[])+"  # escapes, character classes and other characters
    r"/"
)
"""A regex literal with the token before it, which distinguishes it from a division."""
_SCRIPT_TOKEN: Final = re.compile(
    # The group "redundant" matches a line without code, indentation, or a trailing "//" comment.
    rf"(?P<redundant>^ *(?://.*|{_COMMENT})?\n|^ +| *//.*)|(?P<comment>{_COMMENT})"
    rf"|{_STRING}|{_REGEX}|[`{{}}]",
    re.MULTILINE,
)
_TEMPLATE_TEXT: Final = re.compile(r"(?:\\.|[^\\])*?(?:`|\$\{)", re.DOTALL)  # up to "`" or "${"
# Only the groups are kept: a string, punctuation, or the first character of white space.
_STYLE_TOKEN: Final = re.compile(rf"({_STRING})|\s*([{{}};,])\s*|(\s)\s*|{_COMMENT}\s*")
_IMPORT: Final = re.compile(r'^import\s*\{([^}]*)\}\s*from\s*"(\.[^"]+)";\n?', re.MULTILINE)
_EXPORT: Final = re.compile(
    r"^export (?=(?:const|(?:async )?function\*?|class) ?(\w+))", re.MULTILINE
)
_UNSUPPORTED: Final = re.compile(r"^(?:import|export)\b.*", re.MULTILINE)


def minify_style(text: str) -> str:
    return _STYLE_TOKEN.sub(r"\1\2\3", text)


def minify_script(text: str) -> str:
    """Remove comments, indentation and some line breaks from JavaScript; literals stay."""
    output = []
    position = 0
    open_braces: list[bool] = []  # a stack: True for the "${" of a placeholder, False for "{"
    while token := _SCRIPT_TOKEN.search(text, position):
        start = position
        position = token.end()
        lexeme = token.group()
        closes_placeholder = False
        if lexeme == "{":
            open_braces.append(False)
        elif lexeme == "}":
            closes_placeholder = open_braces.pop()
        if lexeme == "`" or closes_placeholder:
            # The text of a template literal begins or resumes here. Keep it unchanged.
            template_text = _template_text(text, position)
            position += len(template_text)
            if template_text.endswith("{"):
                open_braces.append(True)
        is_dropped = token["redundant"] or token["comment"]
        output.append(_join_lists(text[start : token.start()]))
        if not is_dropped:
            output.append(text[token.start() : position])
        if token["comment"]:  # a comment separates tokens, and its line break may end a statement
            output.append("\n" if "\n" in lexeme else " ")
    return "".join(output) + text[position:]


def _join_lists(code: str) -> str:
    """Remove the line breaks within lists and calls; *code* has no literal or comment."""
    return code.replace(",\n", ", ").replace("(\n", "(").replace("[\n", "[")


def _template_text(script: str, start: int) -> str:
    """Return the text of a template literal from *start* to its end or its next ``${``."""
    found = _TEMPLATE_TEXT.match(script, start)
    if found is None:
        raise ValueError(f"unterminated template literal: {script[start : start + 40]!r}")
    return found.group()


class _BundledModule(NamedTuple):
    path: str
    constant: str  # the JavaScript constant that has the module's exports
    exports: list[str]
    code: str


def join_modules(entry: str, modules: Mapping[str, str]) -> str:
    """Bundle the module *entry* with its imports; *modules* maps paths to source code.

    Raises ValueError for a missing module or export, an import cycle, or unsupported syntax.
    """
    bundled: dict[str, _BundledModule] = {}  # by path; each module follows its imports

    def add(path: str, importers: tuple[str, ...]) -> _BundledModule:
        """Add the module *path* after its imports. *importers* is the chain that led to it."""
        import_chain = (*importers, path)
        if path in importers:
            raise ValueError(f"import cycle: {' > '.join(import_chain)}")
        if path in bundled:
            return bundled[path]
        if path not in modules:
            raise ValueError(f"missing module: {' > '.join(import_chain)}")
        import_code = ""
        folder = posixpath.dirname(path)
        for import_list, relative_path in _IMPORT.findall(modules[path]):
            imported_path = posixpath.normpath(posixpath.join(folder, relative_path))
            imported = add(imported_path, import_chain)
            import_code += _translate_import(path, import_list, imported)
        constant = f"$module{len(bundled)}"
        bundled[path] = _wrap_module(path, modules[path], constant, import_code)
        return bundled[path]

    add(entry, ())
    return "".join(module.code for module in bundled.values())


def _translate_import(importer: str, import_list: str, imported: _BundledModule) -> str:
    """Turn ``import { a as b } from "./x.js"`` into ``const { a: b } = $module0``."""
    names = re.findall(r"(\w+)(?: as \w+)?", import_list)
    if missing := sorted(set(names) - set(imported.exports)):
        raise ValueError(f"{importer}: {imported.path} does not export {', '.join(missing)}")
    bindings = import_list.replace(" as ", ": ")
    return f"const {{{bindings}}} = {imported.constant};\n"


def _wrap_module(path: str, source: str, constant: str, import_code: str) -> _BundledModule:
    """Wrap a module in a function that runs at once and returns the module's exports."""
    without_imports = _IMPORT.sub("", source)
    exports = _EXPORT.findall(without_imports)
    body = _EXPORT.sub("", without_imports)
    if unsupported := _UNSUPPORTED.search(body):
        raise ValueError(f"{path}: unsupported syntax: {unsupported.group()!r}")
    code = (
        f"// {path}\nconst {constant} = (() => {{\n{import_code}{body}"
        f"return {{ {', '.join(exports)} }};\n}})();\n"
    )
    return _BundledModule(path, constant, exports, code)
