"""The settings of a client, checked before anything is sent."""

import math
import re
import sys
from base64 import b64encode
from dataclasses import dataclass
from hashlib import sha256

import httpx

_LARGEST_PAUSE = 3600.0
_HEADER = re.compile("[!-~]([ -~]*[!-~])?")


@dataclass(frozen=True)
class Settings:
    #: Without a user and a password, because the log of httpx shows it.
    base: str
    #: `base` for errors and warnings.
    shown_base: str
    #: Sent with every request.
    headers: dict[str, str]
    #: Names the token without revealing it, as ``api token list`` does.
    token: str | None
    deadline: float
    attempt_timeout: float
    pause: float
    keep_for: float


def check_settings(
    base_url: str, store: object, http: object, token: str | None, deadline: float, attempt_timeout: float, pause: float, keep_for: float
) -> Settings:
    """Raises `TypeError` or `ValueError` with the name of the setting and its value, never a token or a password."""
    if not isinstance(base_url, str):
        raise TypeError(f"base_url must be a string, not {_shown(base_url)}")
    try:
        url = httpx.URL(base_url)
    except httpx.InvalidURL:
        url = httpx.URL()
    if url.scheme not in ("http", "https") or not url.host or (url.port or 0) > 65535:
        raise ValueError(f"base_url must begin with http:// or https:// and name a host, not {_shown(base_url)}")
    if store is not None and not all(callable(getattr(store, name, None)) for name in ("begin", "save")):
        raise TypeError(f"store must have the methods begin and save, not {_shown(store)}")
    if token is not None and not isinstance(token, str):
        raise TypeError("token must be a string")
    if http is not None and not isinstance(http, httpx.AsyncClient):
        raise TypeError(f"http must be an httpx.AsyncClient, not {_shown(http)}")
    # A proxy that compresses a response turns its ETag into a weak one, which `If-Match` does not accept.
    headers = {"Accept-Encoding": "identity"}
    if token is not None:
        headers["Authorization"] = "Bearer " + check_header("token", token)
    if url.username or url.password:  # as httpx would do
        headers["Authorization"] = "Basic " + b64encode(f"{url.username}:{url.password}".encode()).decode()
    base = (str(url.copy_with(userinfo=b"")) if url.userinfo else base_url).rstrip("/")
    # An unescaped "/", "?" or "#" in a password ends the host early, so the rest of the password looks like a path.
    may_have_password = "@" in base and base_url.rpartition("@")[0].count(":") > 1
    return Settings(
        base=base,
        shown_base=_hide_password(base) if may_have_password else base,
        headers=headers,
        token=None if token is None else sha256(token.encode()).hexdigest()[:8],
        deadline=_seconds("deadline", deadline, zero=True, most=sys.float_info.max),
        attempt_timeout=_seconds("attempt_timeout", attempt_timeout),
        pause=_seconds("pause", pause, zero=True, most=_LARGEST_PAUSE),
        keep_for=_seconds("keep_for", keep_for),
    )


def check_header(name: str, value: str) -> str:
    if _HEADER.fullmatch(value) is None:
        raise ValueError(f"{name} must be visible ASCII characters")
    return value


def _shown(value: object) -> str:
    return _hide_password(repr(value))


def _hide_password(text: str) -> str:
    """Hides all that may be the password of a URL. In an invalid URL, it may have any character."""
    return re.sub(r"^([^:@]*://|['\"])?.*@", r"\1***@", text, flags=re.DOTALL)


def _seconds(name: str, value: float, *, zero: bool = False, most: float = math.inf) -> float:
    wanted = "a finite number of seconds" if most == sys.float_info.max else "a number of seconds"
    wanted += f" {'from 0' if zero else 'above 0'}" + (f" to {most:g}" if most < sys.float_info.max else "")
    if isinstance(value, bool) or not isinstance(value, int | float):
        raise TypeError(f"{name} must be {wanted}, not {value!r}")
    # Written so that NaN fails: a NaN deadline would never pass.
    if not ((0 <= value if zero else 0 < value) and value <= most):
        raise ValueError(f"{name} must be {wanted}, not {value!r}")
    return float(value) if value <= sys.float_info.max else math.inf
