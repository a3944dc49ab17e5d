"""The served script and style sheet mean the same as their sources, as esbuild parses them."""

import json
import re
from pathlib import Path

import pytest

from photo_pipeline.api.endpoints import web_ui
from photo_pipeline.api.http.script_bundle import join_modules, minify_script
from support.node import PAGE, esbuild, node

pytestmark = pytest.mark.slow

TRICKY = {
    "main.js": 'import { half, text as renamed } from "./lib/a.js";\n'
    'import { log } from "./log.js";\n'
    "const text = 'main // own';\n"
    "console.log(JSON.stringify([text, renamed, half(8), log])); // it's `done`\n",
    "lib/a.js": 'import {\n  log,\n} from "../log.js";\n'
    'log.push("a // b", /[/"]\\/ \\/\\//.source);\n'
    "export const text = `one // ${`two ${{ n: 3 }.n}`}\n  /* four */\n\n  // five`;\n"
    "/** A division, and no regex. */\n"
    "export function half(n) {\n  return n / 2 /* 4 */ / 1;\n}\n",
    "log.js": 'export const log = ["runs once"];\n',
}


def _served(name: str) -> str:
    return web_ui._files()[name].decode()


def _normalised(code: str, language: str) -> list[str]:
    """Return *code* as esbuild prints it, in short parts for a readable diff."""
    return esbuild("--minify-whitespace", f"--loader={language}", stdin=code).split(";")


def test_minifying_does_not_change_the_script() -> None:
    sources = {str(file.relative_to(PAGE)): file.read_text("utf-8") for file in PAGE.rglob("*.js")}
    sources["parts/languages.js"] = f"export const LANGUAGES = {web_ui._languages()};\n"
    unminified = web_ui._preact() + join_modules("app.js", sources)
    assert _normalised(_served("app.js"), "js") == _normalised(unminified, "js")


def test_minifying_does_not_change_the_style_sheet() -> None:
    sheets = sorted(PAGE.glob("style/*.css"), key=lambda file: (file.name != "base.css", file))
    unminified = "".join(file.read_text("utf-8") for file in sheets)
    served, expected = (
        # esbuild keeps the spaces after commas in custom properties.
        [part.replace(", ", ",") for part in _normalised(code, "css")]
        for code in (_served("app.css"), unminified)
    )
    assert served == expected


def test_bundle_has_the_module_order_and_exports_that_esbuild_finds(tmp_path: Path) -> None:
    modules = re.findall(
        r"^// (\S+)\nconst \$module.*?^return \{ ([\w, ]*) \};\n\}\)\(\);",
        _served("app.js"),
        re.MULTILINE | re.DOTALL,
    )
    bundle = esbuild("app.js", "--bundle", "--format=esm", "--tree-shaking=false", cwd=PAGE)
    assert [path for path, _ in modules] == re.findall(r"^// (\S+\.js)$", bundle, re.MULTILINE)

    paths = [str(file.relative_to(PAGE)) for file in PAGE.rglob("*.js")]
    meta = tmp_path / "meta.json"
    esbuild(*paths, "--format=esm", f"--outdir={tmp_path}", f"--metafile={meta}", cwd=PAGE)
    outputs = json.loads(meta.read_text())["outputs"].values()
    assert {path: set(re.findall(r"\w+", names)) for path, names in modules} == {
        output["entryPoint"]: set(output["exports"]) for output in outputs
    }


def test_bundle_of_tricky_modules_prints_the_same_as_they_do(tmp_path: Path) -> None:
    for path, text in (TRICKY | {"package.json": '{"type": "module"}'}).items():
        (tmp_path / path).parent.mkdir(exist_ok=True)
        (tmp_path / path).write_text(text)
    bundle = join_modules("main.js", {path: minify_script(text) for path, text in TRICKY.items()})
    printed = node("--input-type=module", stdin=bundle)
    assert printed == node(tmp_path / "main.js")
    assert "// five" in printed
