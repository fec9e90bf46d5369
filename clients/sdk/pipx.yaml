# Settings for openapi-python-client under pipx. It formats the SDK with ruff, which pipx does not put on the PATH.
post_hooks:
  - pipx run ruff check --fix-only .
  - pipx run ruff format .
