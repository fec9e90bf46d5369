"""Runs the command of docs/api/sdks.md that prepares the document for Gson. The models of Retrofit must then read a 201.

python android.py
"""

import json
import os
import re
import shutil
import sys
import tempfile
from pathlib import Path

import httpx
from run import CLIENTS, DOCUMENT, HERE, openapi_generator, run

sys.path.insert(0, str(CLIENTS / "cases"))

from service import ROOT, Service  # noqa: E402

EMAIL = "taro@example.com"


def read(document: Path, name: str, responses: list[str]) -> list[str]:
    """Returns what the models of this document find in each response."""
    only = "models,modelTests=false,modelDocs=false"
    options = "openApiNullable=false,enumUnknownDefaultCase=true"
    folder = openapi_generator("java", options, "--library", "retrofit2", "--global-property", only, source=document, name=name)
    libraries = [f"/usr/share/java/{name}.jar" for name in ["gson", "jsr305", "geronimo-annotation-1.3-spec"]]
    path = os.pathsep.join([str(folder / "classes"), *libraries])
    sources = [*folder.glob("generated/src/main/**/*.java"), HERE / "ReadReservation.java"]
    run("javac", "-encoding", "UTF-8", "-proc:none", "-cp", path, "-d", folder / "classes", *sources)
    return run("java", "-XX:TieredStopAtLevel=1", "-cp", path, "ReadReservation", *responses).splitlines()


def main() -> None:
    with Service() as service:
        order = {"item_code": "ROOM", "quantity": 1, "reserved_by": "taro", "contact": {"email": EMAIL}, "metadata": {"channel": "app"}}
        created = httpx.post(
            f"{service.url}/reservations", json=order, headers={"Idempotency-Key": '"android"'}, trust_env=False, timeout=60
        )
    assert created.status_code == 201, created.text
    responses = [created.text, json.dumps(created.json() | {"of_a_later_release": {"number": 1}})]

    (command,) = re.findall(r"(?m)^grep .*>openapi-gson.yaml$", (ROOT / "docs/api/sdks.md").read_text())
    with tempfile.TemporaryDirectory() as folder:
        shutil.copy(DOCUMENT, folder)
        run("sh", "-ec", command, cwd=Path(folder))
        found = read(Path(folder) / "openapi-gson.yaml", "retrofit", responses)
    assert found == [f"{created.json()['id']} confirmed {EMAIL}"] * 2, found
    found = read(DOCUMENT, "retrofit-unprepared", responses)
    assert found == ["null null null"] * 2, f"the page's workaround may no longer be needed: {found}"
    print("Retrofit: the page's copy of the document gives models that read a 201, also with an unknown field")


if __name__ == "__main__":
    main()
