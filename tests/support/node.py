"""Node from the virtual environment, with the tools of package.json."""

import subprocess
import sys
from pathlib import Path

from support.paths import ROOT

PAGE = ROOT / "src" / "photo_pipeline" / "web" / "page"
NODE = Path(sys.executable).with_name("node")


def node(*arguments: str | Path, cwd: Path = ROOT, stdin: str = "") -> str:
    """Run Node, and return its output."""
    command = [NODE, *arguments]
    result = subprocess.run(
        command, cwd=cwd, input=stdin, capture_output=True, encoding="utf-8", check=False
    )
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def esbuild(*arguments: str, cwd: Path = ROOT, stdin: str = "") -> str:
    """Run esbuild, and return its output."""
    return node(ROOT / "node_modules" / ".bin" / "esbuild", *arguments, cwd=cwd, stdin=stdin)
