# Optional: `pre-commit install`. The hooks use the locked tools that `make check` installs.
repos:
  - repo: local
    hooks:
      - id: ruff
        name: ruff check
        entry: .venv/bin/ruff check --fix --force-exclude
        language: system
        types: [python]
      - id: ruff-format
        name: ruff format
        entry: .venv/bin/ruff format --force-exclude
        language: system
        types: [python]
      - id: biome
        name: biome check
        entry: .venv/bin/node node_modules/.bin/biome check --write --no-errors-on-unmatched
        language: system
        types_or: [javascript, ts, css]
