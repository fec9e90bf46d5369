"""Generates an SDK in each language from openapi.yaml, checks its list of operations and uses it against the server.

    python run.py [python|typescript|rust|go ...]

A warning from a generator counts as a failure. The SDKs go to clients/.build, or next to the program that uses them.
"""

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import yaml

HERE = Path(__file__).resolve().parent
CLIENTS = HERE.parent
sys.path.insert(0, str(CLIENTS / "cases"))

import proxy as p  # noqa: E402
from service import ROOT, Service, target  # noqa: E402

DOCUMENT = ROOT / "openapi.yaml"
BUILD = CLIENTS / ".build/sdk"
TOKEN = "a-token-for-this-run-only-0123456789"


def run(*command: str | Path, cwd: Path | None = None, may_warn: bool = False) -> str:
    """Returns the output. Exits if the command fails or warns."""
    done = subprocess.run(command, cwd=cwd, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode != 0 or (re.search(r"warn", done.stdout, re.IGNORECASE) and not may_warn):
        sys.exit(f"{' '.join(map(str, command))}\n{done.stdout}\nfailed or warned: {done.returncode}")
    return done.stdout


def operations() -> list[str]:
    document = yaml.safe_load(DOCUMENT.read_text())
    methods = {"get", "put", "post", "patch", "delete"}
    return sorted(item[method]["operationId"] for item in document["paths"].values() for method in methods & item.keys())


def snake(name: str) -> str:
    return re.sub(r"(?=[A-Z])", "_", name).lower()


def compare(generated: list[str], wanted: list[str]) -> None:
    if sorted(generated) != sorted(wanted):
        sys.exit(f"the SDK has {sorted(generated)}, openapi.yaml has {sorted(wanted)}")


# B63
def python(url: str, token: str) -> None:
    folder = BUILD / "python"
    run("openapi-python-client", "generate", "--path", DOCUMENT, "--output-path", folder, "--overwrite", "--fail-on-warning")
    modules = [file.stem for file in folder.glob("reservation_api_client/api/*/*.py") if file.stem != "__init__"]
    compare(modules, [snake(name) for name in operations()])
    os.environ["MYPYPATH"] = os.pathsep.join([str(folder), str(CLIENTS / "cases")])
    run(
        sys.executable,
        "-m",
        "mypy",
        "--strict",
        "--follow-imports=silent",
        f"--cache-dir={BUILD}/mypy",
        HERE / "base64_keys.py",
        HERE / "check.py",
        HERE / "shop.py",
        HERE / "loops/python_client.py",
    )
    os.environ["PYTHONPATH"] = str(folder)
    run(sys.executable, HERE / "check.py", url, token)


# B64
def typescript(url: str, token: str) -> None:
    folder = HERE / "typescript"
    run("npm", "ci", "--no-audit", "--no-fund", cwd=folder)
    run("npm", "run", "build", cwd=folder)
    interface = re.search(r"export interface operations \{\n(.*?)\n\}", (folder / "schema.ts").read_text(), re.DOTALL)
    compare(re.findall(r"^    (\w+): \{", interface[1] if interface else "", re.MULTILINE), operations())
    run("node", folder / "dist/check.js", url, token)
    typescript_fetch(folder / "node_modules/.bin/tsc")


def typescript_fetch(tsc: Path) -> None:
    """Checks that the code of openapi-generator, the other common generator, compiles in strict mode."""
    folder = openapi_generator("typescript-fetch", "importFileExtension=.js")
    (folder / "package.json").write_text('{"type": "module"}')
    options = ["--strict", "--noEmit", "--skipLibCheck", "--target", "ES2025", "--module", "NodeNext", "--lib", "ES2025,DOM"]
    run(tsc, *options, folder / "generated/index.ts")
    found = [re.findall(r"^    async (\w+)\(", file.read_text(), re.MULTILINE) for file in folder.glob("generated/apis/*.ts")]
    compare([name for names in found for name in names if not name.endswith(("Raw", "RequestOpts"))], operations())


# B62
def rust(url: str, token: str) -> None:
    folder = CLIENTS / "rust"
    # As for the tests: with fewer packages or targets, the libraries have other features and are compiled again.
    build = ["cargo", "build", "--quiet", "--locked", "--workspace", "--no-default-features", "--bins", "--examples"]
    run(*build, cwd=folder)
    messages = run(*build, "--message-format=json", cwd=folder)
    scripts = [line for line in map(json.loads, messages.splitlines()) if line["reason"] == "build-script-executed"]
    (out,) = [line["out_dir"] for line in scripts if "reservation-sdk" in line["package_id"]]
    client = re.search(
        r"^impl Client \{\n.*?^\}", (Path(out) / "sdk.rs").read_text().split("impl ClientHooks")[1], re.DOTALL | re.MULTILINE
    )
    compare(re.findall(r"pub fn (\w+)\(&self\)", client[0] if client else ""), [snake(name) for name in operations()])
    run(target(folder) / "debug/reservation-sdk", url, token)


def openapi_generator(language: str, properties: str, *more: str, source: Path = DOCUMENT, name: str = "", may_warn: bool = False) -> Path:
    """Returns the folder whose subfolder `generated` holds the SDK."""
    folder = BUILD / (name or language)
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    # This generator warns about a relative server address. The programs set the address anyway.
    document = folder / "openapi.yaml"
    document.write_text(re.sub(r'(?m)^(\s+(?:- )?url: )"\."$', r'\1"http://localhost"', source.read_text()))
    generate = ["openapi-generator-cli", "generate", "-g", language, "-i", document, "-o", folder / "generated"]
    run(*generate, "--additional-properties", properties, *more, may_warn=may_warn)
    return folder


def build_go() -> Path:
    options = "packageName=reservations,withGoMod=false,enumClassPrefix=true,enumUnknownDefaultCase=true"
    only = "apis,models,supportingFiles=client.go:configuration.go:response.go:utils.go"
    only += ",apiTests=false,modelTests=false,apiDocs=false,modelDocs=false"
    folder = openapi_generator("go", options, "--global-property", only)
    (folder / "generated").rename(folder / "reservations")
    (folder / "go.mod").write_text("module check\n\ngo 1.19\n")
    shutil.copy(HERE / "main.go", folder)
    run("go", "vet", "./...", cwd=folder)
    run("go", "build", "-o", "check", ".", cwd=folder)
    return folder


def go(url: str, token: str) -> None:
    folder = build_go()
    found = re.findall(
        r"^func \(a \*\w+Service\) (\w+)Execute\(", "".join(file.read_text() for file in folder.glob("reservations/api_*.go")), re.MULTILINE
    )
    compare(found, [name[0].upper() + name[1:] for name in operations()])
    run(folder / "check", url, token, "go")
    shutil.copytree(HERE / "go-shop", folder / "shop")  # kill_shops.py runs it
    run("go", "vet", ".", cwd=folder / "shop")
    run("go", "build", "-o", "shop", ".", cwd=folder / "shop")


def scripted(x: p.Exchange) -> None:
    """Injects the fault that the request's note names."""
    key = x.headers["Idempotency-Key"] or ""
    if b"proxy: text 502" in x.body:
        p.text_502(x)
    elif b"proxy: cut once" in x.body and [seen.key for seen in x.server.seen].count(key) == 1:
        p.cut_after(x)
    elif b"proxy: 503 once" in x.body and [seen.key for seen in x.server.seen].count(key) == 1:
        p.problem(503, "booking-system-busy", "same_key", 1)(x)
    elif b"proxy: new member" in x.body or b"proxy: new value" in x.body:
        status, headers, content = x.forward()
        new = {"of_a_later_release": 1} if b"new member" in x.body else {"status": "of_a_later_release"}
        x.respond(status, headers, json.dumps(json.loads(content) | new).encode())
    else:
        p.pass_through(x)


SDKS: dict[str, Callable[[str, str], None]] = {
    "python": python,
    "typescript": typescript,
    "rust": rust,
    "go": go,
}


def main() -> None:
    BUILD.mkdir(parents=True, exist_ok=True)
    # Finds the generators, and a formatter that one of them needs to avoid a warning.
    os.environ["PATH"] = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    # openapi-generator ends before the optimising compiler of Java pays.
    os.environ["JAVA_TOOL_OPTIONS"] = "-XX:TieredStopAtLevel=1"
    chosen = sys.argv[1:] or list(SDKS)
    # A token is required here, so that the SDKs must use the security scheme.
    with Service(API_TOKENS=f"acme:{TOKEN}") as service, p.Proxy(service.port) as proxy:
        proxy.server.otherwise = scripted
        for name in chosen:
            SDKS[name](proxy.url, TOKEN)
            cut = [booking for booking in service.bookings(name) if booking["note"] == "proxy: cut once"]
            assert len(cut) == 1, f"{name}: {len(cut)} bookings after a lost response, expected 1"
            print(f"{name}: no warnings, all operations, every response as expected", flush=True)
    print(f"{len(chosen)} passed, 0 failed")


if __name__ == "__main__":
    main()
