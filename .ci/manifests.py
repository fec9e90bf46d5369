"""Plays the containers of docs/deployment. Run it through `.ci/manifests`."""
import os, pathlib, re, runpy, shlex, signal, subprocess, sys, time

import yaml

import processes
from processes import ADDRESS, ROOT, TARGET, exchange, running, start, wait

TOKEN = "a-token-of-the-account-shop"
PASSWORD = "a/b+c=@d"
MAPPING = """
format = 1
deduplicates = false
keeps_cancelled = false
absent_after = "60s"
headers.Authorization = "= 'Bearer ' ~ secret.BOOKING_TOKEN"
items.ROOM-101 = {}
booking = { reference = "= row.reference", id = "= row.booking_id", state = "booked" }
find = { method = "GET", path = "/bookings/{reference}", rules = [{ status = 200, is = "found" }, { status = 404, when = "= 'reference' in text", is = "absent" }] }
cancel = { method = "DELETE", path = "/bookings/{reference}", rules = [{ status = 204, is = "done" }] }
[create]
method = "POST"
path = "/bookings"
headers.Idempotency-Key = "= '\\"' ~ key ~ '\\"'"
json = { reference = "= reference", item_code = "= item_code", quantity = 1, reserved_by = "= reserved_by" }
rules = [{ status = 201, is = "booked" }]
"""
DEPLOYMENT = ROOT / "docs/deployment"
DATABASE = os.environ["TEST_DATABASE_URL"].rsplit("/", 1)[0]
IMAGE = dict(re.findall(r"^ENV (\w+)=(\S+)$", (DEPLOYMENT / "Dockerfile").read_text(), re.M))
# As Kubernetes sends it to a pod.
POD = {"Host": "10.0.0.7"}


def run(name, command, settings):
    """Starts a container. It sees nothing of this machine's environment."""
    program, *arguments = command
    environment = {"PATH": "/usr/bin:/bin", **IMAGE, **settings}
    start(name, "env", "-i", f"--chdir={processes.folder}", *(f"{key}={value}" for key, value in environment.items()), TARGET / program, *arguments)


def probe(name, port, path="/health/live"):
    def answers():
        if running[name].poll() is not None:
            raise SystemExit(f"{name} has ended:\n{(processes.folder / f'{name}.log').read_text()}")
        return exchange(port, "GET", path, headers=POD)[0] == 200

    wait(f"{name} answers its probe {path}", answers)


def book():
    headers = {**POD, "Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json", "Idempotency-Key": '"first"'}
    status, body = exchange(8000, "POST", "/reservations", '{"item_code":"ROOM-101","quantity":1,"reserved_by":"taro"}', headers, timeout=30)
    assert status == 201, (status, body)
    assert exchange(8000, "POST", "/reservations", "{}", POD)[0] == 401, "everybody may book"


def end(name, seconds):
    process = running.pop(name)
    process.send_signal(signal.SIGTERM)
    assert process.wait(seconds) == 0, f"{name} ended with status {process.returncode}"


def database(name):
    subprocess.run(["psql", "-q", f"{DATABASE}/postgres", "-c", f"CREATE DATABASE {name}"], check=True)
    return f"{DATABASE}/{name}"


def kubernetes():
    text = (DEPLOYMENT / "kubernetes/reservation-api.yaml").read_text()
    # What the first lines tell the reader to put into the secret.
    values = {"API_TOKENS": f"shop:{TOKEN}", "DATABASE_URL": database("kubernetes"), "BOOKING_URL": f"http://{ADDRESS}:8001", "BOOKING_TOKEN": "t"}
    secret = {name: values[name] for name in re.findall(r"--from-literal=(\w+)=", text)}
    run("sandbox", ["api", "sandbox"], {"SANDBOX_LISTEN": f"{ADDRESS}:8001"})
    expect_refusal("api", {"api": {"environment": secret}}, "has no token")
    shell(re.search(r"kubectl exec .*", text)[0], {"kubectl exec deploy/reservation-jobs --": in_container(secret)})
    probed = []
    for document in yaml.safe_load_all(text):
        if document["kind"] != "Deployment":
            continue
        pod = document["spec"]["template"]["spec"]
        for container in pod["containers"]:
            name, ports = container["name"], {port["name"]: port["containerPort"] for port in container["ports"]}
            assert re.search(r":\d[\w.-]*$", container["image"]), f"the image of {name} has no version"
            run(name, container.get("command", ["api"]), {**secret, **{one["name"]: one["value"] for one in container["env"]}})
            for kind in "startupProbe", "livenessProbe", "readinessProbe":
                if kind in container:
                    ask = container[kind]["httpGet"]
                    probe(name, ports[ask["port"]], ask["path"])
            probed.append((name, pod["terminationGracePeriodSeconds"]))
    book()
    for name, seconds in probed:
        end(name, seconds)
    end("sandbox", 10)
    return len(probed)


def image():
    oldest = re.search(r'^rust-version = "(.+)"', (ROOT / "Cargo.toml").read_text(), re.M)[1]
    assert f"FROM rust:{oldest}-" in (DEPLOYMENT / "Dockerfile").read_text()
    assert "!rust-toolchain" not in (DEPLOYMENT / "Dockerfile.dockerignore").read_text(), "it would override FROM"


def hosted_jobs():
    """A new lint must not fail the job that denies warnings, and another job must still try the newest Rust."""
    oldest = re.search(r'^rust-version = "(.+)"', (ROOT / "Cargo.toml").read_text(), re.M)[1]
    workflow = yaml.safe_load((ROOT / ".github/workflows/ci.yml").read_text())
    jobs = {job["steps"][-1]["run"]: job for job in workflow["jobs"].values()}
    strict, newest = jobs[".ci/run --all"], jobs["make test"]
    assert newest["container"]["image"] == "rust:bookworm" and "env" not in newest and "env" not in workflow
    assert strict.get("env", {}).get("RUSTUP_TOOLCHAIN", "").startswith(f"{oldest}."), f".ci/run needs RUSTUP_TOOLCHAIN {oldest}"
    assert any("--component clippy,rustfmt" in step.get("run", "") for step in strict["steps"])


def docker_run():
    """Follows the section on Docker in containers.md."""
    section = (ROOT / "docs/operate/containers.md").read_text().split("\n## Docker\n")[1].split("\n## ")[0]
    commands, request = re.findall(r"```sh\n(.*?)```", section, re.S)
    dockerfile, tag = re.search(r"docker build -f (\S+) -t (\S+) \.", commands).groups()
    options = re.search(rf"docker run (.*) {tag}$", commands)[1]
    port = IMAGE["LISTEN"].split(":")[1]
    assert f"-p 127.0.0.1:{port}:{port} " in options, "the port is not published"
    command = yaml.safe_load(re.search(r"^CMD (.+)", (ROOT / dockerfile).read_text(), re.M)[1])
    run("docker", command, dict(re.findall(r"-e (\w+)=(\S+)", options)))
    probe("docker", int(port), "/health/ready")
    response = subprocess.run(["sh", "-ec", request], capture_output=True, text=True)
    assert response.stdout.startswith("HTTP/1.1 201"), response
    end("docker", 10)


def compose_starts_in_order():
    text = (DEPLOYMENT / "compose.yaml").read_text()
    services = yaml.safe_load(text)["services"]
    assert text.splitlines()[0].endswith(" up --build"), "Compose would pull the image of api, or start an old one"
    for name, service in services.items():
        if service["image"].startswith("reservation-api") and "build" not in service:
            assert service.get("pull_policy") == "never", f"Compose would ask Docker Hub for the image of {name}"
    restore = block("backups.md", "live stop")
    assert "live up --wait database &&" in restore.split("live exec")[0], "after a lost disk, no database runs"
    check = services["database"]["healthcheck"]["test"]
    assert "-h 127.0.0.1" in " ".join(check), "the temporary server of the first start would count as healthy"


def psql(name, sql):
    return subprocess.check_output(["psql", "-qAt", f"{DATABASE}/{name}", "-c", sql], text=True).strip()


def create_role_with_password():
    psql("postgres", f"CREATE ROLE reservation LOGIN PASSWORD '{PASSWORD}'")
    rules = pathlib.Path(psql("postgres", "SHOW hba_file"))
    rules.write_text(f"host all reservation all scram-sha-256\n{rules.read_text()}")
    psql("postgres", "SELECT pg_reload_conf()")


def compose_services(settings: dict[str, str]) -> dict[str, dict]:
    """Returns our containers with their final environment. `settings` are further variables of the shell."""
    given = {"POSTGRES_PASSWORD": PASSWORD, "TOKEN": TOKEN, **settings}
    text = re.sub(r"\$\{(\w+)(?::\?|:-([^}]*))\}", lambda found: given.get(found[1], found[2]), (DEPLOYMENT / "compose.yaml").read_text())
    text = text.replace("@database/", f"@{DATABASE.split('@')[1]}/").replace("http://sandbox:", f"http://{ADDRESS}:")
    services = {name: service for name, service in yaml.safe_load(text)["services"].items() if service["image"].startswith("reservation-api")}
    assert all(service["restart"] == "unless-stopped" for service in services.values())
    for service in services.values():
        # A variable without a value is that of the shell, if the shell has it.
        environment = {key: given.get(key) if value is None else value for key, value in service["environment"].items()}
        for volume in service.get("volumes", []):
            outside, inside, _ = volume.split(":")
            environment = {key: value and re.sub(f"^{inside}/", f"{outside}/", value) for key, value in environment.items()}
        service["environment"] = {key: value for key, value in environment.items() if value is not None}
    return services


def run_service(name: str, services: dict[str, dict]) -> None:
    run(name, services[name].get("command", ["api"]), services[name]["environment"])


def compose(settings):
    psql("postgres", "CREATE DATABASE reservation OWNER reservation")
    services = compose_services(settings)
    if "BOOKING_URL" in settings:
        shell(f"{in_container(services['jobs']['environment'])} reservation-ctl token create --account shop", {})
    for name in services:
        run_service(name, services)
    probe("api", 8000, "/health/ready")
    book()
    time.sleep(1)
    for name, service in services.items():
        end(name, int(service.get("stop_grace_period", "10s").rstrip("s")))
    return len(services)


def compose_with_a_mapping():
    """The mapping books in the sandbox, and does not start without its secret. Compose takes `localhost` for another system."""
    (processes.folder / "own.toml").write_text(MAPPING)
    mapping = {"MAPPINGS": str(processes.folder), "BOOKING_PROTOCOL": "rest", "BOOKING_MAPPING": "/mappings/own.toml"}
    compose({**mapping, "BOOKING_URL": "http://localhost:8001", "BOOKING_TOKEN": "t"})
    assert psql("reservation", "SELECT count(mapping) FROM booking_system") == "1", "the mapping is not used"
    psql("postgres", "DROP DATABASE reservation WITH (FORCE)")


def block(page: str, text: str) -> str:
    """Returns the first block of the page that has this text."""
    blocks = re.findall(r"```\w+\n(.*?)```", (ROOT / "docs/operate" / page).read_text(), re.S)
    return next(block for block in blocks if text in block)


def in_container(settings: dict[str, str]) -> str:
    """Returns the words that give a command the environment of a container."""
    environment = {"PATH": f"{TARGET}:{os.environ['PATH']}", **IMAGE, **settings}
    return shlex.join(["env", "-i", *(f"{key}={value}" for key, value in environment.items())])


def shell(lines: str, replacements: dict[str, str]) -> str:
    """Runs lines of the manual, with plain processes in the place of Docker."""
    for pattern, words in {**replacements, "/backup|/srv/reservation": str(processes.folder)}.items():
        lines = re.sub(pattern, words, lines)
    assert "docker " not in lines, lines
    return subprocess.check_output(["sh", "-ec", lines], text=True)


def expect_refusal(name: str, services: dict[str, dict], words: str) -> None:
    run_service(name, services)
    assert running[name].wait(60) == 1 and words in (processes.folder / f"{name}.log").read_text().splitlines()[-1]
    del running[name]


def compose_goes_live() -> None:
    """Follows the sections on Compose in containers.md and backups.md, beginning with the database of a trial."""
    settings = dict(line.split("=") for line in shlex.split(block("containers.md", "COMPOSE_PROJECT_NAME")))
    live = compose_services({**settings, "POSTGRES_PASSWORD": PASSWORD, "TOKEN": TOKEN, "BOOKING_URL": f"http://{ADDRESS}:8002", "BOOKING_IDEMPOTENT": "true"})
    live_images, trial_images = ({service["image"] for service in project.values()} for project in (live, compose_services({})))
    assert len(live_images) == 1 and live_images.isdisjoint(trial_images), "a trial's version would migrate the live database"
    misspelt = {name.replace("BOOKING_URL", "BOOKING_ULR"): value for name, value in settings.items()}
    expect_refusal("api", compose_services(misspelt), "BOOKING_TOKEN is set")
    run("real", ["api", "sandbox"], {"SANDBOX_LISTEN": f"{ADDRESS}:8002", "DATABASE_URL": "sqlite://real.db"})
    wait("the real system listens", lambda: processes.get(8002, "/bookings")[0])
    expect_refusal("api", live, "new project name")
    psql("postgres", "DROP DATABASE reservation WITH (FORCE)")
    psql("postgres", "CREATE DATABASE reservation OWNER reservation")
    psql("postgres", "ALTER ROLE reservation SUPERUSER")  # as in the image of PostgreSQL
    host, port = DATABASE.split("@")[1].split(":")
    prefix = r"(live|docker compose --env-file \S+) (exec|run --rm) -T"
    containers = {
        r"(?m)^(live\(\).*|live build|live up.*|live stop api jobs &&|([\d*]+ +){5})|\\(?=%)": "",
        f"{prefix} jobs": in_container(live["jobs"]["environment"]),
        f"{prefix} database": in_container({"PGHOST": host, "PGPORT": port, "PGPASSWORD": PASSWORD}),
    }
    expect_refusal("api", live, "has no token")
    going_live = block("containers.md", "live()")
    assert going_live.index("live build") < going_live.index("token create") < going_live.index("live up")
    assert shell(going_live, containers).startswith("rsv_")
    run_service("api", live)
    probe("api", 8000, "/health/ready")
    book()
    assert psql("reservation", "SELECT booking_idempotent FROM server_settings") == "1", "Compose drops a setting of compose.env"
    end("api", 40)
    for name in "api", "jobs":
        expect_refusal(name, compose_services({}), "BOOKING_URL leads to the sandbox")

    shell(block("backups.md", "live exec -T database pg_dump"), containers)
    shell("live run --rm -T jobs reservation-ctl token create --account after-the-backup", containers)
    shell(block("backups.md", "live stop").replace("monday", "mistyped").strip() + " || true", containers)
    assert psql("reservation", "SELECT count(*) FROM api_token") == "3", "a failed restore changes nothing"
    shell(block("backups.md", "live stop"), containers)
    assert [psql(name, "SELECT count(*) FROM api_token") for name in ("replaced", "reservation")] == ["3", "2"]
    assert "1 same" in shell("live exec -T jobs reservation-ctl bookings refresh", containers)
    shell(block("backups.md", "docker compose").splitlines()[-1] + "; pg_restore --list $dump", containers)
    end("real", 10)


def on_a_platform() -> None:
    (command,) = re.findall(r"the start command `(.+?)`", (ROOT / "docs/operate/containers.md").read_text())
    settings = {"PORT": "8080", "API_TOKENS": f"shop:{TOKEN}", "DATABASE_URL": database("platform")}
    start("platform", *shlex.split(f"{in_container(settings)} {command}"))
    probe("platform", 8080, "/health/ready")
    end("platform", 10)


def containers_spares_a_live_project() -> None:
    """Tests the guard of `make test-containers`, which needs no Docker."""
    script = runpy.run_path(str(ROOT / ".ci/containers"))
    name = script["NAME"]

    def refuses(guard: str, *arguments: object) -> bool:
        try:
            script[guard](*arguments)
        except SystemExit:
            return True
        return False

    restore = block("backups.md", "live stop")
    assert not refuses("isolate", restore, processes.folder)
    for old, new in ("/backup/", "/var/backups/"), ("live stop", "docker compose stop"), ("live stop", "live -p live stop"):
        assert refuses("isolate", restore.replace(old, new), processes.folder), new
    own = {"name": name, "networks": {}, "services": {"api": {"image": name, "ports": [{"published": "9000"}]}}}
    assert not refuses("require_own_project", own, 9000)
    for live in (
        {"name": "live"},
        {"networks": {"default": {"name": "live_default"}}},
        {"volumes": {"database": {"name": "live_database"}}},
        {"services": {"api": {"image": "reservation-api"}}},
        {"services": {"api": {"ports": [{"published": "8000"}]}}},
        {"services": {"api": {"environment": {"BOOKING_URL": "https://booking.example"}}}},
        {"services": {"database": {"volumes": [{"type": "bind", "source": "/srv/database"}]}}},
    ):
        assert refuses("require_own_project", own | live, 9000), live
    # This PATH has no Docker, so the script reaches no daemon even without its guard.
    for variable in "DOCKER_HOST", "DOCKER_CONTEXT", "DOCKER_CONFIG":
        environment = {"PATH": "/nonexistent", "HOME": "/nonexistent", variable: "other"}
        result = subprocess.run([sys.executable, ROOT / ".ci/containers"], env=environment, capture_output=True, text=True)
        assert f"`live` hides {variable}" in result.stderr, result.stderr


def main():
    containers_spares_a_live_project()
    image()
    hosted_jobs()
    docker_run()
    compose_starts_in_order()
    create_role_with_password()
    compose_with_a_mapping()
    print(f"The container of containers.md, {kubernetes()} containers of Kubernetes and {compose({})} of Compose start, book and stop")
    compose_goes_live()
    on_a_platform()
    print("Compose keeps a trial and a real database apart, and the manual's commands for Compose and for a platform work")
    return 0


processes.main(main)
