"""The minifier and the bundler. tests/unit/web compares them with esbuild."""

import pytest

from photo_pipeline.api.http.script_bundle import join_modules, minify_script, minify_style


def test_each_module_runs_once_after_its_imports() -> None:
    script = join_modules(
        "app.js",
        {
            "app.js": 'import { a, b as c } from "./parts/one.js";\n'
            'import { two } from "./parts/two.js";\na(c, two);\n',
            "parts/one.js": 'import { two } from "./two.js";\nexport const a = 1;\n'
            "export async function b() {}\n",
            "parts/two.js": "export class two {}\nexport function* more() {}\n",
        },
    )
    assert script == (
        "// parts/two.js\nconst $module0 = (() => {\nclass two {}\nfunction* more() {}\n"
        "return { two, more };\n})();\n"
        "// parts/one.js\nconst $module1 = (() => {\nconst { two } = $module0;\nconst a = 1;\n"
        "async function b() {}\nreturn { a, b };\n})();\n"
        "// app.js\nconst $module2 = (() => {\nconst { a, b: c } = $module1;\n"
        "const { two } = $module0;\na(c, two);\nreturn {  };\n})();\n"
    )


@pytest.mark.parametrize(
    ("modules", "message"),
    [
        ({"a.js": 'import { b } from "./b.js";\n'}, "missing module: a.js > b.js"),
        ({"a.js": 'import { a } from "./a.js";\n'}, "import cycle: a.js > a.js"),
        ({"a.js": "export default 1;\n"}, "a.js: unsupported syntax: 'export default 1;'"),
        ({"a.js": "export let a = 1;\n"}, "unsupported syntax: 'export let a = 1;'"),
        ({"a.js": 'import b from "./b.js";\n', "b.js": ""}, "unsupported syntax: 'import b from"),
        (
            {"a.js": 'import { b as c } from "./b.js";\n', "b.js": "export const c = 1;\n"},
            "a.js: b.js does not export b",
        ),
        (
            {"a.js": 'import { a, b } from "./b.js";\n', "b.js": "export const a = 1, b = 2;\n"},
            "a.js: b.js does not export b",
        ),
    ],
)
def test_unsupported_modules_raise(modules: dict[str, str], message: str) -> None:
    with pytest.raises(ValueError, match=message):
        join_modules("a.js", modules)


@pytest.mark.parametrize(
    "code",
    [
        'f("a // b", "/* c */");',
        r"""f('a // b', "\" // c");""",
        "f(`a // b`);",
        "f(`a\n  // b\n\n  c`);",
        "f(`a ${b ? `c // ${{ d: 1 }.d} // e` : '}'} // f`);",
        r"f(`a \` // \${ b`);",
        r"f(/[/'`]\/ \/\//g, /a*/);",
        'return /"{/.test(a);',
        "f(a / b, c / 2, '/');",
    ],
)
def test_minifying_keeps_literals(code: str) -> None:
    assert minify_script(f"  /**\n   * It's `a`.\n   */\n  {code} // it's {{\n\n") == f"{code}\n"


def test_lists_are_joined_except_in_literals() -> None:
    assert (
        minify_script("f(\n  [\n    a,\n  ],\n  `(\n,\n`,\n  {});\n") == "f([a, ], `(\n,\n`, {});\n"
    )


def test_inline_comments_still_separate_tokens() -> None:
    assert minify_script("typeof/* a */b /* c\n */d; /* e */\n") == "typeof b \nd;  \n"
    assert minify_script("/* a */ b(); /* c */\n") == "  b();  \n"


def test_unterminated_template_raises() -> None:
    with pytest.raises(ValueError, match="unterminated template"):
        minify_script("f(`a);\n")


def test_minifying_css_keeps_strings_and_combinators() -> None:
    sheet = '/* a */\nb :hover,\nc {\n  content: "d , /* e */  ;"; /* it\'s */\n  top: 0;\n}\n'
    assert minify_style(sheet) == 'b :hover,c{content: "d , /* e */  ;";top: 0;}'
