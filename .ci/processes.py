"""What the scripts `ha`, `cells` and `upgrade` share: processes on loopback, callers that retry, and the final comparison."""
import collections, http.client, json, os, pathlib, pwd, random, shutil, signal, socket, subprocess, sys, tempfile, threading, time, uuid

ROOT = pathlib.Path(__file__).resolve().parent.parent
TARGET = pathlib.Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")) / "debug"
ADDRESS = "127.0.0.1"
EXAMPLE_SYSTEM = ROOT / "docs/connect/example_system.py"

running = {}
folder = pathlib.Path(tempfile.mkdtemp(prefix="reservation-run.", dir=os.environ.get("TMPDIR", "/var/tmp")))
# Neither Patroni nor PgBouncer runs as root, so nothing does.
owner = pwd.getpwnam("postgres") if os.getuid() == 0 else None
as_owner = {"user": owner.pw_uid, "group": owner.pw_gid, "extra_groups": []} if owner else {}
if owner:
    shutil.chown(folder, owner.pw_uid, owner.pw_gid)


def port():
    with socket.socket() as probe:
        probe.bind((ADDRESS, 0))
        return probe.getsockname()[1]


def start(name, *command, **settings):
    log = open(folder / f"{name}.log", "ab")
    # The hourly refresh would add its lookups to any check that runs at its minute.
    env = {**os.environ, "HOME": str(folder), "REFRESH_SCHEDULE": "off", **{key: str(value) for key, value in settings.items()}}
    running[name] = subprocess.Popen([str(part) for part in command], stdout=log, stderr=log, cwd=folder, env=env, start_new_session=True, **as_owner)


def create_first_token(database_url: str, programs: pathlib.Path = TARGET) -> None:
    """A first installation needs this once, also with API_TOKENS."""

    def is_created() -> bool:
        start("first-token", programs / "api", "token", "create", "--account", "installer", DATABASE_URL=database_url)
        return running.pop("first-token").wait() == 0

    # A proxy may not have found the database yet.
    wait("the first token is created", is_created)


def stop(name, how=signal.SIGTERM):
    process = running.pop(name)
    process.send_signal(how)
    process.wait(60)


def write(name, template, **words):
    """Fills a configuration file of docs/deployment: each word in capitals stands for a value."""
    text = (ROOT / "docs/deployment" / template).read_text()
    for word, value in sorted(words.items(), key=lambda pair: -len(pair[0])):
        text = text.replace(word, str(value))
    (folder / name).write_text(text)
    return folder / name


def exchange(where, method, path, body=None, headers={}, timeout=2):
    """Returns status and body of the response; status 0 if there was none."""
    connection = http.client.HTTPConnection(ADDRESS, where, timeout=timeout)
    try:
        connection.request(method, path, body, headers)
        response = connection.getresponse()
        return response.status, response.read()
    except (OSError, http.client.HTTPException):
        return 0, b""
    finally:
        connection.close()


def get(where, path):
    return exchange(where, "GET", path)


def is_ready(where):
    return get(where, "/health/ready")[0] == 200


def wait(what, condition, seconds=120):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        found = condition()
        if found:
            return found
        time.sleep(0.2)
    raise SystemExit(f"timed out waiting until {what}")


def start_sandbox(where):
    """Starts the booking system. It writes what it books to a file."""
    start("sandbox", TARGET / "api", "sandbox", SANDBOX_LISTEN=f"{ADDRESS}:{where}", DATABASE_URL=f"sqlite://{folder}/sandbox.db?mode=rwc")


def start_example(where: int, database: pathlib.Path, python: str = sys.executable) -> None:
    # `start` may change to a user who cannot read this Python.
    command = [python, str(EXAMPLE_SYSTEM), f"{ADDRESS}:{where}", str(database)]
    with open(folder / "example.log", "ab") as log:
        running["example"] = subprocess.Popen(command, stdout=log, stderr=log)
    wait("the example responds", lambda: get(where, "/")[0])


def check_own_protocol(where: int, **more: str) -> None:
    """Runs `booking check` with every field, and expects that the system earns all settings."""
    values = {
        "starts_at": "2031-07-01T10:00:00Z",
        "ends_at": "2031-07-01T11:00:00Z",
        "contact": {"email": "taro@example.com", "phone": "+81 3 5555 0100"},
        "metadata": {"order": "order-17"},
    }
    command = [str(TARGET / "reservation-ctl"), "booking", "check", "--book", "ROOM-101", "--with", json.dumps(values)]
    settings = {"BOOKING_URL": f"http://{ADDRESS}:{where}", "BOOKING_IDEMPOTENT": "true", "BOOKING_TIMEOUT": "25s"}
    env = settings | more | {"PATH": os.environ["PATH"]}
    done = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True, timeout=300, check=False)
    assert done.returncode == 0 and "BOOKING_LOOKUP=true BOOKING_IDEMPOTENT=true BOOKING_PARTIAL_PATCH=true" in done.stdout, done


class Link:
    """A TCP proxy to a port. While it is cut, nothing passes: open connections fall silent, and new ones get no answer."""

    def __init__(self, to):
        self.to, self.whole = to, threading.Event()
        self.whole.set()
        # Takes the port of a client, and says whether the data of its connection is lost.
        self.loses = lambda client_port: False
        self.listener = socket.create_server((ADDRESS, 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            client, (_, client_port) = self.listener.accept()
            threading.Thread(target=self.connect, args=(client, client_port), daemon=True).start()

    def connect(self, client, client_port):
        self.whole.wait()
        try:
            server = socket.create_connection((ADDRESS, self.to))
        except OSError:
            client.close()
            return
        for source, target in (client, server), (server, client):
            source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=self.pass_on, args=(source, target, client_port), daemon=True).start()

    def pass_on(self, source, target, client_port):
        try:
            while data := source.recv(65536):
                self.whole.wait()
                if not self.loses(client_port):
                    target.sendall(data)
        except OSError:
            pass
        for end in source, target:
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass


class Callers:
    """Each books one reservation after the other, and repeats a request with its key until a response is final."""

    def __init__(self, where, count, token=None):
        self.where, self.token = where, token
        self.lock, self.done, self.waits, self.errors = threading.Lock(), {}, [], collections.Counter()
        self.stopping = False
        self.threads = [threading.Thread(target=self.run, daemon=True) for _ in range(count)]
        for thread in self.threads:
            thread.start()

    def run(self):
        while not self.stopping:
            key, began = str(uuid.uuid4()), time.monotonic()
            while True:
                status, body = self.post(key)
                if status == 201:
                    break
                with self.lock:
                    self.errors[status] += 1
                if time.monotonic() - began > 180:
                    raise SystemExit(f"key {key} got no final response in 180 s")
                time.sleep(random.uniform(0.05, 0.3))
            with self.lock:
                self.done[key] = body
                self.waits.append(time.monotonic() - began)
            time.sleep(0.02)

    def post(self, key):
        headers = {"Content-Type": "application/json", "Idempotency-Key": f'"{key}"', "Host": "localhost"}
        if self.token:
            headers["Authorization"] = f"Bearer {self.token}"
        body = json.dumps({"item_code": "ROOM-101", "quantity": 1, "reserved_by": key})
        return exchange(self.where, "POST", "/reservations", body, headers, timeout=15)

    def take(self):
        """Returns the waits and errors since the last call."""
        with self.lock:
            taken = self.waits, dict(self.errors)
            self.waits, self.errors = [], collections.Counter()
            return taken

    def stop(self):
        self.stopping = True
        for thread in self.threads:
            thread.join(200)


def count_bookings() -> collections.Counter[str]:
    """Returns how often the booking system has booked for each key."""
    bookings: collections.Counter[str] = collections.Counter()
    for line in open(folder / "sandbox.sandbox.jsonl", encoding="utf-8"):
        event = json.loads(line)
        bookings[event["booking"]["reserved_by"]] += event["event"] == "booked"
    return bookings


def compare(*groups):
    """Every key must have one booking, and still the same response. Returns the exit status."""
    done = {key: (callers, body) for callers in groups for key, body in callers.done.items()}
    changed = [key for key, (callers, body) in done.items() if callers.post(key)[1] != body]
    # Only the retries above make the second booking of a lost key.
    bookings = count_bookings()
    wrong = [key for key in done if bookings[key] != 1]
    orphans = [key for key in bookings if key not in done]
    print(f"\n{len(done)} keys: {len(wrong)} without exactly one booking, {len(changed)} with another response now, {len(orphans)} bookings without a response")
    return 1 if wrong or changed or orphans or not done else 0


def failed(errors):
    return ", ".join(f"{status}: {count}" for status, count in sorted(errors.items())) or "none"


def main(run, clean_up=lambda: None):
    """Runs the script. In the end all its processes are gone, and its files are kept if something was wrong."""
    status = 1
    try:
        status = run()
    finally:
        for process in reversed(list(running.values())):
            process.send_signal(signal.SIGCONT)
            process.terminate()
        time.sleep(2)
        clean_up()
        for process in running.values():
            if process.poll() is None:
                process.kill()
        if status == 0:
            shutil.rmtree(folder, ignore_errors=True)
        else:
            print(f"the logs are in {folder}", file=sys.stderr)
    sys.exit(status)
