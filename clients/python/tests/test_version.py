"""A package manager installs a new helper only if its version is new."""

import json
import tomllib
from pathlib import Path

ROOT = Path(__file__).parents[3]


def test_the_helpers_have_the_version_of_the_release() -> None:
    release = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
    versions = {
        "python": tomllib.loads((ROOT / "clients/python/pyproject.toml").read_text())["project"]["version"],
        "rust": tomllib.loads((ROOT / "clients/rust/Cargo.toml").read_text())["package"]["version"],
        "typescript": json.loads((ROOT / "clients/typescript/package.json").read_text())["version"],
    }
    assert versions == dict.fromkeys(versions, release)
    assert f"reservation-client-{release}.tgz" in (ROOT / "clients/typescript/README.md").read_text()
