#!/usr/bin/env python3
"""Meter readings for a Tallyvault committee, from Python.

Import this file or run it. It needs the standard library of Python 3.9 or newer
and the package `cryptography` (Debian: python3-cryptography).

A gateway stores its measurements even without a network, and sends them when it
can:

    import tallyvault
    genesis = tallyvault.Genesis.load("genesis.json")
    key = tallyvault.Key.load("sunny.key")
    with tallyvault.Gateway("outbox.db", genesis, key) as gateway:
        gateway.outbox.add("energy", "roof-1", 1_003_000)
        gateway.send(timeout=60)
        gateway.follow(timeout=10)
        for reading in gateway.outbox.readings():
            print(reading.seq, reading.meter, reading.fate, reading.detail)

Rules that it follows:

* A measurement is on disk before `add` returns. The gateway signs it when it
  sends it, and writes the signed bytes to disk first. After a crash or without
  an answer it sends the same bytes again, which is always safe.
* It sends one reading of a meter at a time, so that they arrive in order. One
  signature covers the readings of all meters. Each meter has its own lane
  "m/<meter>": a sequence of nonces; a command uses that of its first meter.
* A reading that was refused is signed alone from then on. So a meter that is not
  registered yet waits for that, and delays no others.
* After the loss of the disk, it reads the last nonce of each lane from the
  cluster (/v1/lanes). A measurement that is sent again is not credited twice:
  the cluster accepts one reading for each meter and time.
* When the cluster says that a meter sends too fast (RateLimited), the gateway
  waits as long as requested and sends the same bytes again. Other meters go on.
* When the cluster refuses a reading for a wrong clock (TimestampSkew), the
  gateway corrects its clock and signs the reading again.
* It trusts a server only if a node has signed its TLS key with its node key.
  The genesis, or a proven change of the committee, lists the node keys.
* A request fails only if it stands still, or stays below 16 kbit/s. Bodies travel
  packed, and through the proxy in HTTPS_PROXY if that works.
* Without given addresses it follows the committee: it uses the members of the
  newest policy chain that it has verified, and keeps that chain beside the outbox.
* After the loss of most of the committee's disks, new nodes continue in a new
  era. The gateway follows them if recovery keys of most old nodes have signed,
  and signs readings again that the old nodes never logged.
* It verifies receipts without a network: signed note, k of n cosignatures,
  RFC 6962 inclusion. That includes the receipts of release v0.1.0.
* It ignores unknown members of receipts and pins. After a refusal with an unknown
  code it keeps the reading and tries again later.

`python3 tallyvault.py --help` lists the same functions as commands.
"""

from __future__ import annotations

import argparse
import base64
import contextlib
import dataclasses
import decimal
import email.utils
import fcntl
import functools
import gzip
import hashlib
import http.client
import io
import ipaddress
import json
import math
import os
import pathlib
import random
import re
import selectors
import socket
import sqlite3
import ssl
import sys
import tempfile
import time
import types
import urllib.parse
import zlib
from typing import Any, Callable, Container, Iterable, Iterator, Mapping, Sequence, overload

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey

READING_TYPE = "application/vnd.tallyvault.submit_reading.v1+json"
READINGS_TYPE = "application/vnd.tallyvault.submit_readings.v1+json"
GENESIS_TYPE = "application/vnd.tallyvault.genesis.v1+json"
ERA_TYPE = "application/vnd.tallyvault.era.v1+json"
PINS_TYPE = "application/vnd.tallyvault.pins.v1+json"

FIRST_ERA = "0-" + "0" * 64  # the era that begins with the genesis

MAX_ENVELOPE = 96 << 10
MAX_PAYLOAD = 60 << 10
MAX_TOKEN_LIFE_S = 300
MAX_READINGS = 512  # under one signature
MAX_BATCH = 256  # readings under one signature of this gateway, each of another meter
READING_TTL_MS = 3_600_000

OUTBOX_VERSION = 1  # the newest format of an outbox that this file reads
RELEASE = "v1.4.0"  # the release of this library, and the writer's name in an outbox

# The refusals that this file knows. Any other code is that of a newer release, and is never final.
_CODES = {"MalformedPayload", "UnknownKey", "SignatureInvalid", "KeyRevoked", "WrongCluster", "WrongEra", "Expired", "NotFound",
          "MeterMismatch", "NonceReplay", "Unauthorized", "Paused", "ProviderInactive", "TimestampSkew", "SettlementConflict",
          "InvalidTarget", "InvalidTransition", "InsufficientFunds", "QuorumFailed", "StaleDependency", "CircularDependency",
          "ExecutionFailed", "LimitExceeded", "RateLimited", "Unavailable", "NotActivated"}


class Error(Exception):
    """An error of this program, with a message for people."""


class Refused(Error):
    """A refusal with a stable code, by the cluster or by the same checks in this file."""

    def __init__(self, code: str, detail: str = "", *, status: int = 0, cause: str = "", recovery: str = "",
                 fields: Mapping[str, str] | None = None, logged: bool = False):
        super().__init__(f"{code}: {detail or cause}")
        self.code, self.detail, self.status = code, detail or cause, status
        self.cause, self.recovery = cause, recovery
        self.fields, self.logged = dict(fields or {}), logged  # logged: replicated; the nonce is used up

    @classmethod
    def of_problem(cls, problem: Mapping[str, Any], status: int = 0) -> "Refused":
        """Makes an error from a problem document (RFC 9457) of a node."""
        return cls(problem["code"], problem.get("detail", ""), status=status or problem.get("status", 0),
                   cause=problem.get("cause", ""), recovery=problem.get("recovery", ""), fields=problem.get("fields"),
                   logged=bool(problem.get("logged")))


class Unavailable(Error):
    """No node answered in time. A command that was sent may have taken effect."""

    def __init__(self, message: str, retry_after: float = 0.0):
        super().__init__(message)
        self.retry_after = retry_after


class Untrusted(Unavailable):
    """A server that could not prove to be a node of the cluster. No request was sent to it."""


# --------------------------------------------------------------------------
# Signing: keys, envelopes, tokens


def pae(payload_type: str, payload: bytes) -> bytes:
    """The bytes to sign: DSSE's pre-authentication encoding."""
    kind = payload_type.encode()
    return b"DSSEv1 %d %s %d %s" % (len(kind), kind, len(payload), payload)


def identity(payload_type: str, payload: bytes) -> str:
    """The identity of a command, in hex: SHA-256 of the signed bytes."""
    return hashlib.sha256(pae(payload_type, payload)).hexdigest()


def key_id(public: bytes) -> str:
    """The id of a public key, in hex: the first 16 bytes of its SHA-256."""
    return hashlib.sha256(public).digest()[:16].hex()


def is_valid_signature(public: bytes, message: bytes, signature: bytes) -> bool:
    """Whether an Ed25519 signature of the message by the key is valid."""
    try:
        Ed25519PublicKey.from_public_bytes(public).verify(signature, message)
    except (InvalidSignature, ValueError):
        return False
    return True


class Key:
    """An Ed25519 key, read from a tallyvault key file."""

    FORMAT = "tallyvault-key v1 ed25519"

    def __init__(self, seed: bytes):
        self._private = Ed25519PrivateKey.from_private_bytes(seed)
        self.public = self._private.public_key().public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw)
        self.id = key_id(self.public)

    def __repr__(self) -> str:
        return f"Key({self.id})"  # never the seed

    def sign(self, message: bytes) -> bytes:
        return self._private.sign(message)

    @classmethod
    def parse(cls, text: str) -> "Key":
        """Parses a key file. Errors never quote it, because the text may be most of a seed."""
        if text.startswith("-----BEGIN AGE"):
            raise Error("the key file is encrypted with a passphrase: decrypt it first, with: age -d FILE")
        if not text.endswith("\n"):
            raise Error("corrupt key file: it is cut off in its last line")
        lines = [line for line in text[:-1].split("\n") if not line.startswith("#")]
        if lines[0] != cls.FORMAT:
            raise Error(f'corrupt key file: its first line is not "{cls.FORMAT}"')
        fields = [re.fullmatch(rf"{name} ([0-9a-f]{{{digits}}})", line)
                  for line, (name, digits) in zip(lines[1:], (("id", 32), ("public", 64), ("seed", 64)))]
        if len(lines) != 4 or not all(fields):
            raise Error("corrupt key file: it needs the lines id, public and seed, in lower-case hex")
        stated, public, seed = (field[1] for field in fields if field)
        key = cls(bytes.fromhex(seed))
        if key.public.hex() != public or key.id != stated:
            raise Error("corrupt key file: its id, public key and seed do not belong together")
        return key

    @classmethod
    def load(cls, path: str) -> "Key":
        """Reads a key file. Rejects a file that other users can read."""
        with open(path, encoding="utf-8") as file:
            if os.fstat(file.fileno()).st_mode & 0o077:
                raise Error(f"{path} can be read or changed by other users: restrict it with: chmod 600 {path}")
            return cls.parse(file.read(16 << 10))


def _unique(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    members = dict(pairs)
    if len(members) != len(pairs):
        raise ValueError("duplicate member")
    return members


def _json(data: bytes | str, parse_float: Callable[[str], Any] = float) -> Any:
    """Parses JSON as strictly as the cluster: UTF-8, no duplicate member, no NaN."""
    text = data.decode("utf-8") if isinstance(data, bytes) else data
    try:
        return json.loads(text, object_pairs_hook=_unique, parse_constant=_no_constant, parse_float=parse_float)
    except RecursionError:
        raise ValueError("the JSON is nested too deeply") from None


def _no_constant(name: str) -> None:
    raise ValueError(f"{name} is not JSON")


def _check_types(value: Any, shape: Any, name: str) -> None:
    """Checks the types of known members, and ignores all others. A shape is a type, a list of one shape, or shapes by name."""
    if type(value) is not (shape if isinstance(shape, type) else type(shape)):
        raise ValueError(f"{name} has the wrong type")
    if isinstance(shape, list):
        for element in value:
            _check_types(element, shape[0], name)
    elif isinstance(shape, dict):
        for member in filter(value.__contains__, shape):
            _check_types(value[member], shape[member], member)


def _base64_any(text: Any) -> bytes:
    """Decodes both alphabets of base64, padded or not, as DSSE requires."""
    if not isinstance(text, str):
        raise ValueError("not base64 text")
    bare = text.rstrip("=")
    if "-" in bare or "_" in bare:
        if "+" in bare or "/" in bare:
            raise ValueError("two alphabets of base64 in one text")
        bare = bare.replace("-", "+").replace("_", "/")
    data = base64.b64decode(bare + "=" * (-len(bare) % 4), validate=True)
    if base64.b64encode(data).decode().rstrip("=") != bare:
        raise ValueError("base64 with superfluous bits")
    return data


@dataclasses.dataclass(frozen=True)
class Envelope:
    """A signed payload (DSSE v1). It keeps the payload's original bytes."""

    payload_type: str
    payload: bytes
    signatures: tuple[tuple[str, bytes], ...]  # key id in hex, signature

    @classmethod
    def parse(cls, text: bytes | str) -> "Envelope":
        try:
            if len(text) > MAX_ENVELOPE:
                raise ValueError("the envelope is too long")
            members = _json(text)
            kind, payload = members["payloadType"], _base64_any(members["payload"])
            if not isinstance(kind, str) or not kind or len(payload) > MAX_PAYLOAD:
                raise ValueError("invalid payload type or payload")
            signatures = tuple((_hex(s["keyid"], 16), _base64_any(s["sig"])) for s in members["signatures"])
            if any(len(signature) != 64 for _, signature in signatures):
                raise ValueError("a signature has 64 bytes")
        except (ValueError, KeyError, TypeError, AttributeError) as error:
            raise Refused("MalformedPayload", f"envelope: {error}") from error
        return cls(kind, payload, signatures)

    @classmethod
    def sign(cls, payload_type: str, payload: bytes, *keys: Key) -> "Envelope":
        message = pae(payload_type, payload)
        return cls(payload_type, payload, tuple((key.id, key.sign(message)) for key in keys))

    def json(self) -> str:
        """The envelope in one line, byte for byte as the cluster writes it."""
        return _compact({
            "payloadType": self.payload_type, "payload": base64.b64encode(self.payload).decode(),
            "signatures": [{"keyid": k, "sig": base64.b64encode(s).decode()} for k, s in self.signatures],
        })

    @property
    def identity(self) -> str:
        return identity(self.payload_type, self.payload)

    def signed_by(self, public: bytes) -> bool:
        """Whether the envelope has a valid signature by a key."""
        wanted, message = key_id(public), pae(self.payload_type, self.payload)
        return any(k == wanted and is_valid_signature(public, message, s) for k, s in self.signatures)


def _hex(text: Any, size: int) -> str:
    if not isinstance(text, str) or not re.fullmatch(f"[0-9a-f]{{{2 * size}}}", text):
        raise ValueError(f"not {size} bytes in lower-case hex")
    return text


def _compact(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))


def _register(value: object) -> int:
    """Returns a register as an integer. It refuses a fraction, which is probably in kWh instead of the meter's steps."""
    try:
        number = decimal.Decimal(int(value) if isinstance(value, str) else str(value))
    except (ValueError, decimal.InvalidOperation):
        number = decimal.Decimal("NaN")
    if not number.is_finite() or number != number.to_integral_value():
        raise Error(f"register {value} is not a whole number: pass it in the meter's smallest unit, "
                    "such as 412637 for 412.637 kWh with 3 decimals")
    if not 0 <= number < 1 << 64:
        raise Error(f"register {value} does not fit into 64 bits")
    return int(number)


def reading_payload(*, cluster: str, era: str, lane: str, nonce: int, issued_at: int, expires_at: int, signer: str,
                    market: str, meter: str, register: int, measured_at: int,
                    clock_sync: str = "ntp", meter_status: str = "ok", supersedes: str | None = None) -> bytes:
    """The payload of a submit_reading command. Times are unix milliseconds; 64-bit numbers become strings."""
    members: dict[str, Any] = {
        "cluster": cluster, "era": era, "lane": lane, "nonce": str(nonce), "issued_at": issued_at, "expires_at": expires_at,
        "signer": signer, "market": market, "meter": meter, "register": str(_register(register)), "measured_at": measured_at,
        "quality": {"clock_sync": clock_sync, "meter_status": meter_status},
    }
    if supersedes is not None:
        members["supersedes"] = supersedes
    return _compact(members).encode("utf-8")


def readings_payload(*, cluster: str, era: str, lane: str, nonce: int, issued_at: int, expires_at: int, signer: str, salt: str,
                     market: str, readings: Iterable[tuple[str, int, int, str, str]]) -> bytes:
    """The payload of a submit_readings command, which has up to 512 readings of one market under one signature.

    A reading is (meter, register, measured_at, clock_sync, meter_status). They ascend by meter and time. salt is 16
    random bytes in hex. The cluster accepts or refuses each reading by itself.
    """
    rows, quality = [], {"clock_sync": "ntp", "meter_status": "ok"}
    for meter, register, measured_at, clock_sync, meter_status in readings:
        row: dict[str, Any] = {"meter": meter, "register": str(_register(register)), "measured_at": measured_at}
        own = {"clock_sync": clock_sync, "meter_status": meter_status}
        rows.append(row if own == quality else {**row, "quality": own})
    return _compact({
        "cluster": cluster, "era": era, "lane": lane, "nonce": str(nonce), "issued_at": issued_at, "expires_at": expires_at,
        "signer": signer, "salt": salt, "market": market, "quality": quality, "readings": rows,
    }).encode("utf-8")


_TOKEN = re.compile(rb'"(?:[^"\\]|\\.)*"|[][{}:,]|[^][{}:,\s"]+')


def _elements(payload: bytes, member: str) -> list[bytes]:
    """The text of each element of a list in an object, as the payload has it."""
    texts: list[bytes] = []
    depth, start, end, inside = 0, -1, 0, False
    key = last = b""
    for token in _TOKEN.finditer(payload):
        text = token.group()
        if inside and depth == 2 and text in (b",", b"]"):
            if start >= 0:
                texts.append(payload[start:end])
            if text == b"]":
                return texts
            start = -1
            continue
        if inside and start < 0:
            start = token.start()
        depth += (text in (b"{", b"[")) - (text in (b"}", b"]"))
        inside = inside or (text == b"[" and depth == 2 and json.loads(key or b'""') == member)
        if text == b":" and depth == 1:
            key = last
        last, end = text, token.end()
    return texts


def reading_identities(envelope: Envelope) -> list[str]:
    """The identity of each reading in a command. Votes and receipts name readings by it."""
    if envelope.payload_type == READING_TYPE:
        return [envelope.identity]
    command = bytes.fromhex(envelope.identity)
    return [hashlib.sha256(command + position.to_bytes(2, "big") + text).hexdigest()
            for position, text in enumerate(_elements(envelope.payload, "readings"))]


def _decimal(text: Any) -> int:
    if not isinstance(text, str) or not re.fullmatch(r"0|[1-9][0-9]{0,19}", text) or int(text) >= 1 << 64:
        raise ValueError("not a 64-bit decimal in a string")
    return int(text)


def _integer(value: Any) -> int:
    if type(value) is not int or not -(1 << 63) <= value < 1 << 63:
        raise ValueError("not a whole number")
    return value


def _string(value: Any) -> str:
    if not isinstance(value, str):
        raise ValueError("not a string")
    return value


def _quality(value: Any) -> dict[str, str]:
    if not isinstance(value, dict) or set(value) != {"clock_sync", "meter_status"}:
        raise ValueError("quality needs clock_sync and meter_status")
    return {name: _string(word) for name, word in value.items()}


_READING_MEMBERS: dict[str, Callable[[Any], Any]] = {
    "cluster": lambda v: _hex(v, 16), "era": _string, "lane": _string, "nonce": _decimal, "issued_at": _integer,
    "expires_at": _integer, "signer": lambda v: _hex(v, 16), "market": _string, "meter": _string, "register": _decimal,
    "measured_at": _integer, "quality": _quality, "supersedes": lambda v: _hex(v, 32),
}


def _members(value: Any, known: Mapping[str, Callable[[Any], Any]], optional: set[str]) -> dict[str, Any]:
    if not isinstance(value, dict):
        raise ValueError("not an object")
    if unknown := set(value) - set(known):
        raise ValueError(f"unknown member {min(unknown)}")
    if missing := set(known) - set(value) - optional:
        raise ValueError(f"{min(missing)} is missing")
    return {name: known[name](member) for name, member in value.items()}


def _rows(value: Any) -> list[dict[str, Any]]:
    if not isinstance(value, list) or not 1 <= len(value) <= MAX_READINGS:
        raise ValueError(f"a command has 1 to {MAX_READINGS} readings")
    known = {name: _READING_MEMBERS[name] for name in ("meter", "register", "measured_at", "quality", "supersedes")}
    rows = [_members(row, known, {"quality", "supersedes"}) for row in value]
    order = [(row["meter"].encode(), row["measured_at"]) for row in rows]
    if any(later <= earlier for earlier, later in zip(order, order[1:])):
        raise ValueError("the readings do not ascend by meter and time")
    return rows


_READINGS_MEMBERS: dict[str, Callable[[Any], Any]] = {
    **{name: member for name, member in _READING_MEMBERS.items() if name not in ("meter", "register", "measured_at", "supersedes")},
    "salt": lambda v: _hex(v, 16), "readings": _rows,
}


def _payload(envelope: Envelope) -> dict[str, Any]:
    members = _json(envelope.payload)
    if envelope.payload_type == READING_TYPE:
        return _members(members, _READING_MEMBERS, {"signer", "supersedes"})
    command = _members(members, _READINGS_MEMBERS, set())
    if command["lane"].startswith("m/") and command["lane"] != "m/" + command["readings"][0]["meter"]:
        raise ValueError("the lane is not that of the first meter")
    return command


def parse_reading(text: bytes | str, keys: Mapping[str, bytes]) -> dict[str, Any]:
    """Parses a signed command with one or many readings and checks its form and signature, as the cluster does.

    keys are the public keys by id. A Refused has the code that the cluster would return.
    """
    envelope = Envelope.parse(text)
    if envelope.payload_type not in (READING_TYPE, READINGS_TYPE) or len(envelope.signatures) != 1:
        raise Refused("MalformedPayload", "no readings with exactly one signature")
    try:
        reading = _payload(envelope)
    except ValueError as error:
        raise Refused("MalformedPayload", str(error)) from error
    (signer, _), = envelope.signatures
    if signer not in keys:
        raise Refused("UnknownKey", signer, fields={"key": signer})
    if reading.get("signer", signer) != signer or not envelope.signed_by(keys[signer]):
        raise Refused("SignatureInvalid", signer, fields={"key": signer})
    return reading


def token(key: Key, cluster: str, now_s: float, life_s: int = MAX_TOKEN_LIFE_S) -> str:
    """A token (JWT) to read the API as the owner of the key, valid for at most five minutes."""
    if not 0 < life_s <= MAX_TOKEN_LIFE_S:
        raise Error(f"a token is valid for at most {MAX_TOKEN_LIFE_S} s")
    issued = int(now_s)
    parts = [{"alg": "EdDSA", "kid": key.id, "typ": "JWT"}, {"aud": [cluster], "exp": issued + life_s, "iat": issued}]
    text = ".".join(_base64url(_compact(part).encode()) for part in parts)
    return text + "." + _base64url(key.sign(text.encode()))


def _base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


# --------------------------------------------------------------------------
# Evidence: genesis, policies, checkpoints, receipts. This part needs no network.


class EvidenceError(Error):
    """Invalid evidence. part names the invalid part."""

    def __init__(self, part: str, why: str):
        super().__init__(f"{part}: {why}")
        self.part = part


HEADER, LEAF, INDEX, PATH = "header", "leaf", "index", "proof path"
CHECKPOINT, SIGNATURE, POLICY = "checkpoint", "checkpoint signature", "policy"
INCLUSION = "inclusion (leaf, index or proof path)"

_LOG, _COSIGNER, _ML_DSA = 1, 4, 6  # algorithm numbers in signed notes
_MAX_TREE = 1 << 48
_NAME = re.compile(r"[!-~]{1,255}")
_WORD = re.compile(r"[^\x00- \x7f]+")  # a name in a policy file
_MAX_POLICY, _MAX_FILE, _MAX_CHAIN = 256 << 10, 4 << 20, 64 << 20


def _decode64(text: str) -> bytes:
    """Decodes canonical base64; rejects every other spelling."""
    try:
        data = base64.b64decode(text, validate=True)
    except ValueError:
        data = b""
    if base64.b64encode(data).decode() != text:
        raise ValueError(f"{text[:64]!r} is not canonical base64")
    return data


def _count(text: str) -> int:
    if not re.fullmatch(r"0|[1-9][0-9]{0,15}", text) or int(text) > _MAX_TREE:
        raise ValueError(f"{text[:64]!r} is not a decimal number of a leaf")
    return int(text)


def _name(text: str) -> str:
    if not _NAME.fullmatch(text) or "+" in text or "#" in text:
        raise ValueError(f"{text[:64]!r} is not a name")
    return text


def _hash(text: str) -> bytes:
    data = _decode64(text)
    if len(data) != 32:
        raise ValueError("a hash has 32 bytes")
    return data


def _key_hash(name: str, algorithm: int, public: bytes) -> bytes:
    return hashlib.sha256(name.encode() + bytes([10, algorithm]) + public).digest()[:4]


def _vkey(name: str, algorithm: int, public: bytes) -> str:
    return f"{name}+{_key_hash(name, algorithm, public).hex()}+{base64.b64encode(bytes([algorithm]) + public).decode()}"


def _parse_vkey(text: str) -> tuple[str, int, bytes]:
    """The name, algorithm and bytes of a verifier key. Two algorithms of other logs have key hashes of their own."""
    name, _, rest = text.partition("+")
    data = _decode64(rest.partition("+")[2])
    sized = len(data) > 1 and len(data) == {_LOG: 33, _COSIGNER: 33, _ML_DSA: 1313}.get(data[0], len(data))
    if not _WORD.fullmatch(name) or not sized or data[0] not in (2, 5) and _vkey(name, data[0], data[1:]) != text:
        raise ValueError(f"{text[:64]!r} is not a verifier key")
    return name, data[0], data[1:]


def _read_file(path: str, most: int) -> bytes:
    with open(path, "rb") as file:
        data = b"" if os.fstat(file.fileno()).st_size > most else file.read(most + 1)
        if len(data) > most or os.fstat(file.fileno()).st_size > most:
            raise Error(f"{path} is larger than {most:,} bytes, the maximum for such a file")
        return data


@dataclasses.dataclass(frozen=True)
class Witness:
    name: str
    key_name: str  # in signature lines
    key: bytes
    url: str


@dataclasses.dataclass(frozen=True)
class Checkpoint:
    origin: str
    size: int
    root: bytes

    @property
    def text(self) -> str:
        return f"{self.origin}\n{self.size}\n{base64.b64encode(self.root).decode()}\n"

    @classmethod
    def read(cls, note: bytes) -> "Checkpoint":
        """Parses the text of a signed note. Does not verify signatures."""
        try:
            end = note.rindex(b"\n\n")
            if len(note) > 64 << 10:
                raise ValueError("the note is too long")
            origin, size, root, rest = note[:end + 1].decode("utf-8").split("\n")
            if rest:
                raise ValueError("something follows the root line")
            return cls(_name(origin), _count(size), _hash(root))
        except ValueError as error:
            raise EvidenceError(CHECKPOINT, str(error)) from error


@dataclasses.dataclass(frozen=True)
class Policy:
    """The signatures that a checkpoint needs: that of the log and those of k nodes ("witnesses" in C2SP)."""

    origin: str
    log_key: bytes
    witnesses: tuple[Witness, ...]
    k: int

    def lines(self) -> list[str]:
        return [
            f"log {_vkey(self.origin, _LOG, self.log_key)}",
            *(f"witness {w.name} {_vkey(w.key_name, _COSIGNER, w.key)} {w.url}" for w in self.witnesses),
            " ".join(["group committee", str(self.k), *(w.name for w in self.witnesses)]),
            "quorum committee",
        ]

    def text(self) -> str:
        head = f"# A checkpoint counts when the log and {self.k} of these {len(self.witnesses)} witnesses have signed it."
        return "\n".join([head, *self.lines(), ""])

    @property
    def hash(self) -> bytes:
        """SHA-256 of the text, which receipts of policy changes contain."""
        return hashlib.sha256(self.text().encode()).digest()

    def check(self) -> None:
        """Rejects a policy that has no text form or that would count a key twice."""
        if not 1 <= self.k <= len(self.witnesses) <= 32:
            raise ValueError(f"threshold {self.k} of {len(self.witnesses)} witnesses")
        for w in self.witnesses:
            _name(w.name), _name(w.key_name)
            if w.name in ("none", "committee") or not re.fullmatch(r"https?://[!-\"$-~]*", w.url):
                raise ValueError(f"witness {w.name}")
        for values in zip(*((w.name, w.key_name, w.key) for w in self.witnesses)):
            if len(set(values)) != len(values):
                raise ValueError("two witnesses share a name or a key")

    def verify(self, note: bytes) -> tuple[Checkpoint, list[str]]:
        """Verifies a signed note; see PolicyFile.verify."""
        return PolicyFile(self.text()).verify(note)

    # Deprecated

    @classmethod
    def parse(cls, text: str) -> "Policy":
        """Deprecated: use PolicyFile, which reads every policy."""
        return _committee_policy(text)


class PolicyFile:
    """Any policy of C2SP: logs, witnesses, and groups of them, also groups of groups.

    It can demand cosignatures of witnesses outside the committee. A file in which one key could count twice is rejected.
    Only Ed25519 signatures are verified: a key of another kind, such as ML-DSA-44, never counts.
    """

    def __init__(self, text: str):
        if len(text) > _MAX_POLICY:
            raise EvidenceError(POLICY, "it is too long")
        # First each "#" begins a comment. That fails on the line that defines a name with one, which C2SP allows.
        if first := self._read_lines(line.partition("#")[0] for line in text.split("\n")):
            if second := self._read_lines(text.split("\n")):
                raise EvidenceError(POLICY, "line {}: {}".format(*max(first, second, key=lambda found: found[0])))
        if not self._log_keys or not self._is_taken(self.quorum) or max(len(self._keys), len(self.groups)) > 32:
            raise EvidenceError(POLICY, "it lacks a log or a quorum, or has too many witnesses or groups")

    def _read_lines(self, lines: Iterable[str]) -> tuple[int, str] | None:
        """Returns the number of a wrong line, and the reason."""
        self.logs: dict[str, bytes] = {}  # the first Ed25519 key of each origin
        self.witnesses: dict[str, Witness] = {}  # those with Ed25519 keys
        self.groups: dict[str, tuple[int, list[str]]] = {}  # threshold and members
        self.quorum = ""
        self._log_keys: list[tuple[str, int, bytes]] = []
        self._keys: dict[str, tuple[str, int, bytes]] = {}  # of all witnesses
        for number, line in enumerate(lines, 1):
            fields = re.findall(r"[^ \t\r]+", line)
            try:
                if fields and not fields[0].startswith("#"):
                    self._read(*fields)
            except ValueError as error:
                return number, str(error)
        return None

    def _is_taken(self, name: str) -> bool:
        return name == "none" or name in self._keys or name in self.groups

    def _add_witness(self, name: str, key: tuple[str, int, bytes], url: str) -> None:
        if key[1] == _LOG or any(k[1:] == key[1:] or (k[0], _key_hash(*k)) == (key[0], _key_hash(*key)) for k in self._keys.values()):
            raise ValueError("the key is that of a log, or of another witness")
        self._keys[name] = key
        if key[1] == _COSIGNER:
            self.witnesses[name] = Witness(name, key[0], key[2], url)

    def _read(self, keyword: str, *fields: str) -> None:
        if keyword in ("witness", "group") and fields and (self._is_taken(fields[0]) or not _WORD.fullmatch(fields[0])):
            raise ValueError(f"the name {fields[0][:64]!r} is taken, or has a control character")
        if keyword == "log" and len(fields) in (1, 2):
            key = _parse_vkey(fields[0])
            if key in self._log_keys:
                raise ValueError("the log is named twice")
            self._log_keys.append(key)
            if key[1] == _LOG:
                self.logs.setdefault(key[0], key[2])
        elif keyword == "witness" and len(fields) in (2, 3):
            self._add_witness(fields[0], _parse_vkey(fields[1]), "".join(fields[2:]))
        elif keyword == "group" and len(fields) > 2:
            name, threshold, *members = fields
            needed = {"any": 1, "all": len(members)}.get(threshold) or _count(threshold.lstrip("0"))
            everybody = members + [m for _, earlier in self.groups.values() for m in earlier]
            if "none" in members or not all(map(self._is_taken, members)) or len(set(everybody)) < len(everybody) or not 1 <= needed <= len(members):
                raise ValueError("a member is unknown or a member twice, or the threshold is wrong")
            self.groups[name] = (needed, members)
        elif keyword == "quorum" and len(fields) == 1 and not self.quorum:
            self.quorum = fields[0]
        else:
            raise ValueError(f"unexpected {keyword[:64]!r}")

    def _lack(self, name: str, cosigners: list[str]) -> str:
        """Why a witness or group has not cosigned, or "" if it has."""
        if name not in self.groups:
            return "" if name == "none" or name in cosigners else f"{name[:64]!r} has not cosigned"
        needed, members = self.groups[name]
        lacks = {m: self._lack(m, cosigners) for m in members}
        valid = [m for m in members if not lacks[m]]
        if len(valid) >= needed:
            return ""
        inner = [lacks[m] for m in members if m in self.groups and lacks[m]]
        return inner[0] if inner else f"{name}: {needed} of {len(members)} required, valid: {', '.join(valid) or 'none'}"

    def verify(self, note: bytes) -> tuple[Checkpoint, list[str]]:
        """Verifies a signed note. Returns its checkpoint and its cosigners, in the policy's order.

        Signatures by unknown keys are ignored. An invalid one by a known key is an error
        even if enough others are valid, because the note was altered.
        """
        checkpoint = Checkpoint.read(note)
        origin = checkpoint.origin
        log_keys = {(origin, _key_hash(*key)): key[2] for key in self._log_keys if key[:2] == (origin, _LOG)}
        if not log_keys:
            raise EvidenceError(POLICY, f"the checkpoint's origin is {origin!r}, and the policy has no Ed25519 key of that log")
        known: dict[tuple[str, bytes], Witness | None] = dict.fromkeys(log_keys)
        known.update({(w.key_name, _key_hash(w.key_name, _COSIGNER, w.key)): w for w in self.witnesses.values()})
        signed = set()
        for name, key_hash, signature in _signature_lines(note):
            place = (name, key_hash)
            if place not in known or place in signed:
                continue
            witness = known[place]
            if not (_cosigned(witness, checkpoint, signature) if witness else is_valid_signature(log_keys[place], checkpoint.text.encode(), signature)):
                raise EvidenceError(SIGNATURE, f"the signature of {name} is not valid for this checkpoint")
            signed.add(place)
        if signed.isdisjoint(log_keys):
            raise EvidenceError(SIGNATURE, "the signature of the log is missing")
        cosigners = [w.name for place, w in known.items() if w and place in signed]
        if lack := self._lack(self.quorum, cosigners):
            others = "; only tallyvault receipt verify counts witnesses whose keys are not Ed25519" if len(self._keys) > len(self.witnesses) else ""
            raise EvidenceError(POLICY, lack[:1000] + others)
        return checkpoint, cosigners


def _signature_lines(note: bytes) -> list[tuple[str, bytes, bytes]]:
    """The signature lines of a signed note: name, key hash, signature."""
    try:
        block = note[note.rindex(b"\n\n") + 2:].decode("utf-8")
        if not block.endswith("\n") or block.count("\n") > 100:
            raise ValueError("signature lines are missing, cut off or too many")
        found = []
        for line in block[:-1].split("\n"):
            mark, name, text = line.split(" ")
            data = _decode64(text)
            if mark != "\u2014" or len(data) < 5:
                raise ValueError(f"{line[:64]!r} is not a signature line")
            found.append((name, data[:4], data[4:]))
        return found
    except ValueError as error:
        raise EvidenceError(SIGNATURE, str(error)) from error


def _cosigned(witness: Witness, checkpoint: Checkpoint, signature: bytes) -> bool:
    """cosignature/v1: eight bytes of time, then the signature over time and checkpoint."""
    stated = int.from_bytes(signature[:8], "big")
    message = f"cosignature/v1\ntime {stated}\n{checkpoint.text}".encode()
    return len(signature) == 72 and is_valid_signature(witness.key, message, signature[8:])


def leaf_hash(leaf: bytes) -> bytes:
    """RFC 6962: the hash of a leaf."""
    return hashlib.sha256(b"\0" + leaf).digest()


def _path_length(index: int, size: int) -> int:
    steps = 0
    while size > 1:
        split = 1 << ((size - 1).bit_length() - 1)
        index, size = (index, split) if index < split else (index - split, size - split)
        steps += 1
    return steps


def _root(index: int, size: int, leaf: bytes, path: Sequence[bytes]) -> bytes:
    """Computes the root from the hash of a leaf and its path, which begins at the leaf."""
    if size == 1:
        return leaf
    split = 1 << ((size - 1).bit_length() - 1)
    if index < split:
        left, right = _root(index, split, leaf, path[:-1]), path[-1]
    else:
        left, right = path[-1], _root(index - split, size - split, leaf, path[:-1])
    return hashlib.sha256(b"\1" + left + right).digest()


# The members of all receipts, and those of the kinds that this file interprets.
_RECEIPT = {"kind": str, "entry": str, "height": str, "at": int, "salt": str}
_RECEIPT_KINDS: dict[str, dict[str, Any]] = {
    "reading": {**dict.fromkeys(("market", "number", "identity", "meter", "register", "status"), str), "measured_at": int},
    "settlement": {**dict.fromkeys(("market", "settlement", "status", "meter", "provider", "payer", "asset", "gross", "fee", "net"), str),
                   "readings": {"count": str, "root": str, "list": [{"identity": str}]}},
    "policy": {**dict.fromkeys(("change", "standing", "decided", "previous", "policy"), str), "cosigners": int,
               "nodes": [dict.fromkeys(("node", "node_key", "cosigner_key", "recovery_key", "api_address"), str)],
               "transition": {"size": str, "root": str}},
}


@dataclasses.dataclass(frozen=True)
class Receipt:
    """The content of a verified receipt file."""

    leaf: bytes
    index: int
    checkpoint: Checkpoint
    cosigners: list[str]

    @property
    def body(self) -> dict[str, Any] | None:
        """The members of the receipt, or None if the leaf is a command or an entry's header. Unknown kinds and members pass."""
        if not self.leaf.startswith(b"{"):
            return None
        body = _json(self.leaf)
        _check_types(body, _RECEIPT, "the receipt")
        _check_types(body, _RECEIPT_KINDS.get(body.get("kind"), {}), "the receipt")
        return body

    def proves_reading(self, reading_identity: str) -> bool:
        """Whether this is the receipt of how a reading closed, given by its identity. A settlement can cover several."""
        body = self.body or {}
        if body.get("kind") == "reading":
            return body["identity"] == reading_identity
        if body.get("kind") != "settlement":
            return False
        readings = body["readings"]
        return (any(row["identity"] == reading_identity for row in readings.get("list", []))
                or readings["count"] == "1" and readings["root"] == leaf_hash(bytes.fromhex(reading_identity)).hex())

    # Deprecated

    def is_about(self, reading_identity: str) -> bool:
        """Deprecated: use proves_reading, which also accepts a settlement of several readings."""
        return self.proves_reading(reading_identity) and _cites_one(self)


def _parse_proof(data: bytes) -> tuple[bytes, int, list[bytes], bytes]:
    """Splits a receipt file into leaf, index, path and signed note."""
    def line(prefix: bytes, rest: bytes) -> tuple[str, bytes]:
        text, end, rest = rest.partition(b"\n")
        if not end or not text.startswith(prefix):
            raise ValueError(f"no line {prefix.decode()!r}")
        return text[len(prefix):].decode("ascii"), rest

    part = HEADER
    try:
        head, rest = line(b"c2sp.org/tlog-proof@v1", data)
        if head or len(data) > 200_000:
            raise ValueError("not a receipt file of this version")
        part = LEAF
        text, rest = line(b"extra ", rest)
        leaf = _decode64(text)
        if not 1 <= len(leaf) <= 65_535:
            raise ValueError(f"{len(leaf)} bytes")
        part = INDEX
        text, rest = line(b"index ", rest)
        index = _count(text)
        part, path = PATH, []
        text, rest = line(b"", rest)
        while text:
            if len(path) == 48:
                raise ValueError("more than 48 hashes")
            path.append(_hash(text))
            text, rest = line(b"", rest)
        return leaf, index, path, rest
    except ValueError as error:
        raise EvidenceError(part, str(error)) from error


@overload
def verify_proof(verifier: Policy | PolicyFile | History, data: bytes) -> Receipt: ...
@overload  # Deprecated
def verify_proof(judge: Callable[[bytes], tuple[Checkpoint, list[str]]], data: bytes) -> Receipt: ...
def verify_proof(verifier: Any = None, data: bytes = b"", *, judge: Any = None) -> Receipt:
    """Verifies a receipt file offline. With a History, a receipt that did not survive a recovery raises Lost."""
    if not hasattr(verifier, "verify"):
        verifier = _verifier_of(judge or verifier)
    leaf, index, path, note = _parse_proof(data)
    checkpoint, cosigners = verifier.verify(note)
    if index >= checkpoint.size:
        raise EvidenceError(INDEX, f"{index} is not below the checkpoint's size {checkpoint.size}")
    if len(path) != _path_length(index, checkpoint.size):
        raise EvidenceError(PATH, f"{len(path)} hashes instead of {_path_length(index, checkpoint.size)}")
    if _root(index, checkpoint.size, leaf_hash(leaf), path) != checkpoint.root:
        raise EvidenceError(INCLUSION, "does not lead to the root of the checkpoint")
    if isinstance(verifier, History):
        verifier.check_kept(index, checkpoint)
    return Receipt(leaf, index, checkpoint, cosigners)


def _is_same_tree(path: Sequence[bytes], old: Checkpoint, new: Checkpoint) -> bool:
    """RFC 6962: whether the tree of the new checkpoint begins with that of the old one."""
    def roots(path: Sequence[bytes], low: int, high: int) -> tuple[bytes, bytes]:
        """The roots of both trees between two leaves."""
        if old.size == high:
            if len(path) != (low > 0):
                raise ValueError("too many hashes")
            return (path[0], path[0]) if low else (old.root, old.root)
        split = low + (1 << ((high - low - 1).bit_length() - 1))
        if old.size <= split:
            before, now = roots(path[:-1], low, split)
            return before, hashlib.sha256(b"\1" + now + path[-1]).digest()
        before, now = roots(path[:-1], split, high)
        return hashlib.sha256(b"\1" + path[-1] + before).digest(), hashlib.sha256(b"\1" + path[-1] + now).digest()

    try:
        return 0 < old.size <= new.size and roots(path, 0, new.size) == (old.root, new.root)
    except (ValueError, IndexError):  # too many hashes, or too few
        return False


class Genesis:
    """The file that founded a cluster, signed by each of its nodes. All other trust follows from it.

    The file can have a line for each era since (tallyvault genesis follow). These eras are trusted as the genesis is.

    A genesis of release v0.1.0 has no recovery keys (is_e62c18a4). It verifies receipts, but takes no commands.
    """

    def __init__(self, file: bytes | str):
        text, eras = _split_eras(file.encode() if isinstance(file, str) else file)
        self.envelope = Envelope.parse(text)
        if self.envelope.payload_type != GENESIS_TYPE:
            raise Error(f"payload type {self.envelope.payload_type!r} is not a genesis")
        self.hash = hashlib.sha256(self.envelope.payload).hexdigest()
        self.cluster = self.hash[:32]
        self.origin = self.cluster + "/0"
        try:
            self.content = _json(self.envelope.payload)
            self.node_keys = _keys_in(self.content["nodes"], "name", "node_key")
            self.is_e62c18a4 = not any("recovery_key" in node for node in self.content["nodes"])
            self.recovery_keys = {} if self.is_e62c18a4 else _keys_in(self.content["nodes"], "name", "recovery_key")
            self.policy = _policy_in(self.content, self.cluster, self.origin)
        except (ValueError, KeyError, TypeError) as error:
            raise Error(f"genesis: {error}") from error
        for name, public in self.node_keys.items():
            if not self.envelope.signed_by(public):
                raise Error(f"genesis is not signed by node {name}")
        if len(self.envelope.signatures) != len(self.node_keys):
            raise Error("genesis has signatures of keys that are not its nodes")
        if eras and self.is_e62c18a4:
            raise Error("the genesis file has eras, but its genesis is of release v0.1.0, which has none")
        self.eras = [Era(line) for line in eras]
        for era, origin in zip(self.eras, [self.origin, *(era.policy.origin for era in self.eras)]):
            if era.previous != origin:
                raise Error(f"era {era.number} in the genesis file does not follow {origin}")

    @classmethod
    def load(cls, path: str, hash: str | None = None) -> "Genesis":
        """Reads a genesis file; hash is its SHA-256 in hex, if you got it from another source."""
        genesis = cls(_read_file(path, _MAX_FILE))
        if hash is not None and genesis.hash != hash:
            raise Error(f"{path} is the genesis {genesis.hash}, not {hash}")
        return genesis

    def check_current(self) -> None:
        """Raises an Error if this file cannot send to the cluster of this genesis."""
        if self.is_e62c18a4:
            raise Error(f"the genesis of cluster {self.cluster} was written by release v0.1.0. It is not corrupt, and its receipts "
                        "still verify. To send readings, carry the cluster into a new one and give the new genesis: run tallyvault migrate --help")

    # Deprecated

    @property
    def nodes(self) -> dict[str, dict[str, Any]]:
        """Deprecated: use content["nodes"], or History for the present committee."""
        return {node["name"]: node for node in self.content["nodes"]}


def _split_eras(file: bytes) -> tuple[bytes, list[bytes]]:
    """The genesis in a file, and the eras behind it. Only a file with eras must have the genesis in one line."""
    first, _, rest = file.partition(b"\n")
    if not rest.strip().startswith(b'{"payloadType"'):
        return file, []
    return first, [line for line in rest.split(b"\n") if line.strip()]


def _keys_in(rows: Iterable[Mapping[str, Any]], name: str, key: str) -> dict[str, bytes]:
    return {row[name]: bytes.fromhex(_hex(row[key], 32)) for row in rows}


def _policy_in(content: Mapping[str, Any], cluster: str, origin: str) -> Policy:
    """The policy of the committee that a genesis or an era file names."""
    policy = Policy(
        origin, bytes.fromhex(content["log_key"]),
        tuple(Witness(n["name"], f"{cluster}/{n['name']}", bytes.fromhex(n["cosigner_key"]), n["api_address"]) for n in content["nodes"]),
        content["cosigners"])
    policy.check()
    return policy


class Era:
    """The file of a new era: new nodes continue the journal of a committee that lost most of its disks.

    All new nodes have signed it, and the recovery keys of the old nodes that it names (signers).
    """

    def __init__(self, file: bytes | str):
        self.envelope = Envelope.parse(file)
        if self.envelope.payload_type != ERA_TYPE:
            raise Error(f"payload type {self.envelope.payload_type!r} is not an era file")
        try:
            content = _json(self.envelope.payload)
            self.number, self.start = _decimal(content["number"]), _decimal(content["start"]["size"])
            self.id = f"{self.number}-{hashlib.sha256(self.envelope.payload).hexdigest()}"
            cluster, before = _hex(content["cluster"], 16), content["previous"]
            self.previous = f"{cluster}/{'0' if before == FIRST_ERA else before}"  # the origin of the era before
            self.began_ms, self.checkpoint = _integer(content["created_at"]), content["checkpoint"].encode()
            self.policy = _policy_in(content, cluster, f"{cluster}/{self.id}")
            self.node_keys = _keys_in(content["nodes"], "name", "node_key")
            self.recovery_keys = _keys_in(content["nodes"], "name", "recovery_key")
            self.signers = _keys_in(content.get("recovery_signers", []), "node", "recovery_key")
            if self.number != int(before.partition("-")[0]) + 1:
                raise ValueError(f"era {self.number} cannot follow {before[:64]}")
        except (ValueError, KeyError, TypeError, AttributeError) as error:
            raise Error(f"era file: {error}") from error
        signers = [*self.node_keys.values(), *self.signers.values()]
        if [key for key, _ in self.envelope.signatures] != [key_id(key) for key in signers] or not all(map(self.envelope.signed_by, signers)):
            raise Error(f"the file of era {self.number} is not signed by exactly the keys that it names")


class Lost(EvidenceError):
    """A receipt that was final, and whose leaf was lost in a recovery."""


_CHAIN_HEADER = b"tallyvault-policy-chain v1\n"


class History:
    """All policies of the committee since the genesis, with a proof of each change. The size of a
    checkpoint determines its policy.

    Each change has two receipt files. The first proves the decision; its checkpoint is cosigned by
    the old committee, the new committee and the new node. The second proves that the change took
    effect; its checkpoint is later and cosigned by the new committee.

    A new era has one receipt file, with the era file as its leaf, and the proof that its checkpoint
    continues the last final one of the era before.
    """

    def __init__(self, genesis: Genesis, chain: bytes = _CHAIN_HEADER):
        self.terms: list[tuple[int, Policy]] = [(0, genesis.policy)]
        self.node_keys, self._recovery_keys = genesis.node_keys, genesis.recovery_keys
        self.era = FIRST_ERA
        self._ended: dict[str, Era] = {}  # by the origin of the era before
        self.chain: bytes = chain
        self._era_offsets: list[int] = []  # of the steps of the chain that begin an era
        received, change = {era.id for era in genesis.eras}, 0
        for number, (offset, decided, effective, path) in enumerate(_steps(chain), 1):
            try:
                if path is None:
                    change = self._follow(change, decided, effective)
                else:
                    change = 0
                    self._follow_era(decided, path, received)
                    self._era_offsets.append(offset)
            except (Error, ValueError, KeyError, TypeError) as error:
                raise EvidenceError(POLICY, f"chain: step {number}: {error}") from error
        for era in genesis.eras:
            if era.previous == self.terms[-1][1].origin:
                self._enter(era)

    def _follow(self, last: int, decided: bytes, effective: bytes) -> int:
        since, before = self.terms[-1]
        decision = verify_proof(before, decided)
        pending = _policy_receipt(decision, "pending")
        if decision.index < since or _decimal(pending["decided"]) != decision.index or pending["previous"] != before.hash.hex():
            raise ValueError("the decision does not refer to the previous policy")
        after = Policy(before.origin, before.log_key, tuple(
            Witness(n["node"], f"{before.origin.partition('/')[0]}/{n['node']}", bytes.fromhex(n["cosigner_key"]), n["api_address"])
            for n in pending["nodes"]), pending["cosigners"])
        after.check()
        if after.hash.hex() != pending["policy"]:
            raise ValueError("the hash of the policy differs from the one in its receipt")
        _, cosigners = after.verify(_parse_proof(decided)[3])
        for node in after.witnesses:
            if node not in before.witnesses and node.name not in cosigners:
                raise ValueError(f"the transition is not cosigned by the new node {node.name}")
        effect = verify_proof(after, effective)
        effected, transition = _policy_receipt(effect, "effective"), decision.checkpoint
        same = all(effected[name] == pending[name] for name in ("change", "decided", "previous", "policy"))
        stated = effected.get("transition") or {}
        if (not same or stated.get("size") != str(transition.size) or stated.get("root") != transition.root.hex()
                or effect.index < transition.size or _decimal(pending["change"]) <= last):
            raise ValueError("the receipt of the effect does not match the decision and the transition")
        self.terms.append((effect.index + 1, after))
        self.node_keys = _keys_in(pending["nodes"], "node", "node_key")
        if self._recovery_keys:  # a cluster of v0.1.0 has none, so no era can follow it
            self._recovery_keys = _keys_in(pending["nodes"], "node", "recovery_key")
        return _decimal(pending["change"])

    def _follow_era(self, file: bytes, path: Sequence[bytes], received: set[str]) -> None:
        """Verifies a step into a new era. An era that the owner of the genesis file received by hand needs no recovery keys."""
        leaf, (since, before) = _parse_proof(file)[0], self.terms[-1]
        if leaf[:1] != b"\4":
            raise ValueError("the leaf is no era file")
        era = Era(leaf[1:])
        if era.envelope.json().encode() != leaf[1:] or era.previous != before.origin:
            raise ValueError(f"era {era.number} does not follow {before.origin}")
        last, _ = before.verify(era.checkpoint)
        if not since <= last.size <= era.start:
            raise ValueError("the last checkpoint of the era before is not about its last committee")
        if era.id not in received and (not era.signers.items() <= self._recovery_keys.items() or 2 * len(era.signers) <= len(self._recovery_keys)):
            raise ValueError(f"the recovery keys under era {era.number} are not those of most nodes before it")
        first = verify_proof(era.policy, file)
        if first.index != era.start or not _is_same_tree(path, last, first.checkpoint):
            raise ValueError(f"era {era.number} does not continue the journal of the era before")
        self._enter(era)

    def _enter(self, era: Era) -> None:
        self._ended[era.previous] = era
        self.terms.append((era.start + 1, era.policy))
        self.node_keys, self._recovery_keys, self.era = era.node_keys, era.recovery_keys, era.id

    @property
    def era_number(self) -> int:
        return len(self._ended)

    @property
    def recoveries(self) -> list[tuple[str, int]]:
        """The id of each era after the first one, and the number of leaves that it has kept."""
        return [(era.id, era.start) for era in self._ended.values()]

    def count_terms(self, origin: str) -> int:
        """The number of policies that one era has had."""
        return sum(policy.origin == origin for _, policy in self.terms)

    @property
    def changes(self) -> int:
        """The number of changes of the policy in the newest era."""
        return self.count_terms(self.terms[-1][1].origin) - 1

    @property
    def urls(self) -> list[str]:
        """The addresses of the newest members."""
        return [member.url for member in self.terms[-1][1].witnesses]

    def chain_until(self, era_number: int) -> bytes:
        """The chain without the eras after this one."""
        if era_number >= len(self._era_offsets):
            return self.chain
        return self.chain[:self._era_offsets[era_number]]

    def verify(self, note: bytes) -> tuple[Checkpoint, list[str]]:
        """Verifies a signed note with the policy for its era and size."""
        stated = Checkpoint.read(note)
        # The end of an era may be lost. So it can have larger checkpoints than the beginning of the next one.
        terms = [term for term in self.terms if term[1].origin == stated.origin] or self.terms
        return next((policy for since, policy in reversed(terms) if since <= stated.size), terms[0][1]).verify(note)

    def check_kept(self, index: int, checkpoint: Checkpoint) -> None:
        """Raises Lost if a later era does not have a leaf that a checkpoint includes."""
        era = self._ended.get(checkpoint.origin)
        if era is not None and index >= era.start:
            raise Lost(INDEX, f"leaf {index} was final, lost in the recovery of {_utc(era.began_ms)}")
        if era is not None and index >= Checkpoint.read(era.checkpoint).size:  # the new era may have another leaf there
            raise Lost(INDEX, f"leaf {index} was final, perhaps lost in the recovery of {_utc(era.began_ms)}: download its receipt again")


class Committee:
    """The newest committee that a client knows. All its connections share it, so no node can hide a change that another one has proven."""

    def __init__(self, genesis: Genesis, check_leave: Callable[[], None] = lambda: None, *, chain_file: str | None = None):
        """check_leave raises an Error if the client must stay in its era. chain_file keeps the verified chain for the next start."""
        self._genesis = genesis
        self._check_leave = check_leave
        self._file = os.path.realpath(chain_file) if chain_file else None
        self._saved_pins = _SavedPins(self._file)
        self.history: History = History(genesis)
        self.recall()

    def learn(self, chain: bytes) -> None:
        """Verifies a policy chain and follows it if it is newer. The highest era wins; of two with the same number, never the second."""
        new = self._verify(chain)
        later = self.recall()
        if new.era_number < self.history.era_number:
            return
        self._check_agrees(new, self.history)
        try:
            self._adopt_changes(new)
            if new.era_number > self.history.era_number:
                self._enter_era(new, later)
        finally:
            self._remember()

    def recall(self) -> History | None:
        """Adopts the changes of this era that the chain file proves. Returns the file's history if it leads into a later era."""
        stored = self._stored()
        if stored is None:
            return None
        self._adopt_changes(stored)
        return stored if stored.era_number > self.history.era_number else None

    def _verify(self, chain: bytes) -> History:
        return self.history if chain == self.history.chain else History(self._genesis, chain)

    def _check_agrees(self, new: History, known: History) -> None:
        try:
            _check_continues(new, known)
        except Error as error:
            if self._stored() is None:
                raise
            raise Error(f"{error} (the known chain is in {self._file})") from None

    def _adopt_changes(self, new: History) -> None:
        """Follows a chain up to the end of the current era."""
        if new.era_number > self.history.era_number:
            new = self._verify(new.chain_until(self.history.era_number))
        if _length(new) > _length(self.history):
            self.history = new

    def _enter_era(self, new: History, remembered: History | None) -> None:
        if remembered is not None:
            self._check_agrees(new, remembered)
            new = max(new, remembered, key=_length)
        self._check_leave()
        self.history = new

    def _stored(self) -> History | None:
        """The history in the chain file, or None if the file is missing, damaged, or contradicts the known history."""
        if self._file is None or not os.path.isfile(self._file):
            return None
        try:
            stored = self._verify(_chain_in(_read_file(self._file, _MAX_CHAIN)))
            _check_continues(stored, self.history)
        except (Error, OSError):
            return None
        return stored

    def _remember(self) -> None:
        """Writes the chain file, unless it has a chain that is as new. The client also works without the file."""
        if self._file is None or self.history.chain == _CHAIN_HEADER:
            return
        stored = self._stored()
        if stored is not None and _length(stored) >= _length(self.history):
            return
        with contextlib.suppress(OSError):
            if stored is None and os.path.exists(self._file):
                if not os.path.isfile(self._file):
                    return  # a directory or a device
                os.replace(self._file, self._file + ".unusable")  # it may be another file, named by mistake
            _write_atomically(self._file, self.history.chain)


class _SavedPins:
    """The signed pins of the nodes, also in a file beside the chain file. They save a request, and are verified before each use."""

    _MAX_FILE = 1 << 20

    def __init__(self, chain_file: str | None) -> None:
        is_special = chain_file is not None and os.path.exists(chain_file) and not os.path.isfile(chain_file)
        self._file = None if chain_file is None or is_special else chain_file + ".pins"
        self._signed = self._stored()  # node: its envelope

    def _stored(self) -> dict[str, Any]:
        if self._file is not None and os.path.isfile(self._file):
            with contextlib.suppress(Error, OSError, ValueError, TypeError):
                return {**_json(_read_file(self._file, self._MAX_FILE))}
        return {}

    def texts(self) -> list[str]:
        return [json.dumps(envelope) for envelope in self._signed.values()]

    def put(self, node: str, text: str, members: Container[str]) -> None:
        """Replaces the pins of a node, and drops those of former members. The client also works without the file."""
        self._signed[node] = json.loads(text)
        if self._file is None:
            return
        stored = {name: envelope for name, envelope in self._stored().items() if name in members}
        with contextlib.suppress(OSError):
            _write_atomically(self._file, _compact({**stored, node: self._signed[node]}).encode())


def _length(history: History) -> tuple[int, int]:
    """The order of histories: a later era is newer than any change of an earlier one."""
    return history.era_number, history.changes


def _check_continues(new: History, known: History) -> None:
    """Rejects a history of another recovery, and a longer one that lacks a known change."""
    if any(theirs != ours for theirs, ours in zip(new.recoveries, known.recoveries)):
        raise Error(f"leads into era {new.era}, but this program follows {known.era}: ask the committee which one counts")
    if _length(new) <= _length(known):
        return
    origin = known.terms[-1][1].origin
    if all(term in new.terms for term in known.terms if term[1].origin == origin):
        return
    # The keys or the sheets of nodes that have left may have signed it.
    if new.era_number > known.era_number:
        raise Error(f"leads into era {new.era}, which leaves out a change of the committee: if it is right, give the new genesis file")
    raise Error("has a policy chain that contradicts a proven change of the committee: ask the committee which one counts")


def _write_atomically(path: str, data: bytes) -> None:
    """Replaces a file. After a crash it has the old or the new content."""
    directory, name = os.path.split(path)
    descriptor, temporary = tempfile.mkstemp(prefix=name + ".", dir=directory)
    try:
        with open(descriptor, "wb") as file:
            os.fchmod(descriptor, 0o644)  # a chain is public
            file.write(data)
            file.flush()
            os.fsync(descriptor)
        os.replace(temporary, path)
    finally:
        pathlib.Path(temporary).unlink(missing_ok=True)
    descriptor = os.open(directory, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _steps(chain: bytes) -> Iterator[tuple[int, bytes, bytes, list[bytes] | None]]:
    """The steps of a chain, each after its offset: two receipt files, or one and the hashes of a new era."""
    if not chain.startswith(_CHAIN_HEADER):
        raise EvidenceError(POLICY, "chain: not a policy chain of this version")
    rest = chain[len(_CHAIN_HEADER):]
    while rest:
        offset = len(chain) - len(rest)
        line, _, rest = rest.partition(b"\n")
        fields = re.fullmatch(rb"(step|era) (\d{1,7}) (\d{1,7})", line)
        if not fields:
            raise EvidenceError(POLICY, f"chain: {line[:64]!r} is not a step line")
        first, second = int(fields[2]), int(fields[3])
        if fields[1] == b"era":
            second *= _HASH_LINE
        if first + second > len(rest):
            raise EvidenceError(POLICY, "chain: cut off")
        file, more, rest = rest[:first], rest[first:first + second], rest[first + second:]
        yield (offset, file, more, None) if fields[1] == b"step" else (offset, file, b"", _hash_lines(more))


_HASH_LINE = 45  # bytes of a line with a hash in base64


def _hash_lines(text: bytes) -> list[bytes]:
    try:
        lines = text.decode("ascii").split("\n")
        if lines.pop() or len(lines) * _HASH_LINE != len(text) or len(lines) > 96:
            raise ValueError("not one hash in each line, or too many")
        return [_hash(line) for line in lines]
    except ValueError as error:
        raise EvidenceError(POLICY, f"chain: {error}") from error


def _policy_receipt(receipt: Receipt, standing: str) -> dict[str, Any]:
    body = receipt.body or {}
    if body.get("kind") != "policy" or body.get("standing") != standing:
        raise ValueError(f"leaf {receipt.index} is not a policy receipt with standing {standing}")
    return body


_PINS = {"cluster": str, "node": str, "pins": [str], "issued_at": int, "expires_at": int}


def verify_pins(text: bytes | str, cluster: str, node_keys: Mapping[str, bytes], now_ms: int) -> dict[str, Any]:
    """Verifies the pins of a node: the list of its TLS keys, signed with its node key.

    Pins that are not valid yet mean that this clock is behind, which is no reason to reject them;
    only expired pins are rejected. Unknown members are ignored.
    """
    try:
        envelope = Envelope.parse(text)
        pins = _json(envelope.payload)
        _check_types(pins, _PINS, "the payload")
        if envelope.payload_type != PINS_TYPE or not pins.keys() >= _PINS.keys():
            raise ValueError("not a list of pins")
        if not 1 <= len(pins["pins"]) <= 4:
            raise ValueError("it needs 1 to 4 pins")
        for pin in pins["pins"]:
            _hex(pin, 32)
        expires = _integer(pins["expires_at"])
    except (Refused, ValueError, TypeError) as error:
        raise Error(f"pins: {error}") from error
    if pins["cluster"] != cluster:
        raise Error(f"pins are for cluster {pins['cluster']}, not {cluster}")
    public = node_keys.get(pins["node"])
    if public is None:
        raise UnknownNode(f"pins are for node {pins['node']!r}, which is not in the committee")
    if len(envelope.signatures) != 1 or not envelope.signed_by(public):
        raise Error(f"pins of node {pins['node']} need exactly one signature, by its node key")
    if now_ms > expires + 600_000:
        raise Error(f"pins of node {pins['node']} ended {_utc(expires)}; this machine's clock says {_utc(now_ms)}")
    return pins


class UnknownNode(Error):
    """A node that is not in the genesis. It may have joined the committee later."""


def _utc(ms: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(ms / 1000))


# --------------------------------------------------------------------------
# Network: authenticated nodes, retries with a time limit


_MAX_DRIFT_MS = 1000  # by which the wall clock and the monotonic clock may move apart before a correction ends


def _moved_apart(origin_ms: int | None, later_origin_ms: int | None) -> bool:
    """Reports whether the wall clock was set between two values of Clock._origin_ms."""
    if origin_ms is None or later_origin_ms is None:
        return False
    return abs(later_origin_ms - origin_ms) > _MAX_DRIFT_MS


class Clock:
    """The clock of this machine, corrected by the time of the cluster.

    A correction ends when the wall clock and the monotonic clock move apart, as after a step by NTP or a suspend.
    Both functions return seconds. A clock with its own read and without monotonic keeps its correction.
    """

    _monotonic: Callable[[], float] | None = None

    def __init__(self, read: Callable[[], float] = time.time, correction_ms: int = 0, *, monotonic: Callable[[], float] | None = None):
        self._read = read
        self._monotonic = time.monotonic if monotonic is None and read is time.time else monotonic
        self.correction_ms = correction_ms

    @property
    def _origin_ms(self) -> int | None:
        """The wall time at which the monotonic clock was zero. All processes of a machine see the same value."""
        if self._monotonic is None:
            return None
        return int((self._read() - self._monotonic()) * 1000)

    @property
    def correction_ms(self) -> int:
        correction_ms, origin_ms = self._correction
        return 0 if _moved_apart(origin_ms, self._origin_ms) else correction_ms

    @correction_ms.setter
    def correction_ms(self, correction_ms: int) -> None:
        self._correction = (correction_ms, self._origin_ms)  # one value, so that no thread sees half of a change

    def now_ms(self) -> int:
        return self.local_ms() + self.correction_ms

    def local_ms(self) -> int:
        return int(self._read() * 1000)

    def correct(self, cluster_now_ms: int) -> None:
        self.correction_ms += cluster_now_ms - self.now_ms()


@dataclasses.dataclass(frozen=True)
class Answer:
    status: int
    body: bytes
    retry_after: float  # seconds; 0 if the node requested none
    date_ms: int | None  # the node's clock
    policy_changes: int = 0  # that the node claims to prove in its era

    def problem(self) -> Refused:
        try:
            return Refused.of_problem(_json(self.body), self.status)
        except (ValueError, KeyError, TypeError):
            return Refused("Unavailable", f"status {self.status} without a problem document", status=self.status)


_LEAST_RATE = 2_000  # bytes a second, as in the nodes and the Go client
_STEP = 16 << 10  # bytes of one operation on a socket
_MAX_UNSENT = 256 << 10  # of a request that may still be on their way when the last write returns
_MAX_IDLE_S = 80.0  # of a kept connection; a node closes it after 90 s
_PROBE_S = 15  # between the probes of an idle connection, which also keep it in the tables of NAT
_WORTH_PACKING = 1024  # bytes


class _Default(float):
    """A timeout or deadline that the caller has not given. A transfer that moves can outlast it."""


def _like(origin: float, derived: float) -> float:
    """A time that is computed from another one, and is a default if that one is."""
    return _Default(derived) if isinstance(origin, _Default) else derived


class _TimeLimit:
    """The time limits of a Node. Its socket must not refer to the Node itself, or it would stay open when the Node is dropped.

    A transfer begins with its patience: the timeout, or less if the deadline is near. Each byte adds the time that it takes at
    the least rate, up to the patience. So a transfer that moves can end after a default deadline, but none begins after it.
    """

    def __init__(self, timeout: float) -> None:
        self.timeout = timeout
        self.deadline = math.inf  # of the current call
        self._patience = self._ends = self._grace = 0.0
        self._rate: float = _LEAST_RATE

    def begin(self, upload: int = 0, share: float = 1) -> None:
        """Begins a transfer with a share of the patience.

        The system hides the progress of the last bytes of an upload, so a default timeout grants their time in advance.
        """
        now = time.monotonic()
        self._patience = share * min(self.timeout or math.inf, self.deadline - now)
        if self._patience <= 0:
            raise TimeoutError("timed out")
        self._grace = min(upload, _MAX_UNSENT) / _LEAST_RATE if isinstance(self.timeout, _Default) else 0.0
        self._ends = now + self._patience + self._grace

    def begin_answer(self) -> None:
        """From now on a default deadline no longer limits the time that bytes can earn."""
        self._ends = time.monotonic() + self._patience
        self._patience = self.timeout or self._patience
        self._grace = 0.0

    def begin_stream(self) -> None:
        """From now on only silence counts, and only while the caller waits for more."""
        self._rate = 0

    def moved(self, count: int) -> None:
        if self._rate:
            self._ends = min(self._ends + count / self._rate, time.monotonic() + self._patience + self._grace)

    def left(self) -> float | None:
        """The timeout of the next operation on the socket."""
        ends = self._ends if isinstance(self.deadline, _Default) else min(self._ends, self.deadline)
        left = ends - time.monotonic() if self._rate else self._patience
        if left <= 0:
            raise TimeoutError("timed out")
        return None if left == math.inf else left


class _TlsSocket:
    """TLS over a socket, for http.client. It counts the bytes below TLS, and also works within the TLS of a proxy."""

    def __init__(self, below: socket.socket, host: str, limit: _TimeLimit) -> None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE  # the pin replaces the certificate chain
        self._below, self._limit = below, limit
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=host)
        self._users = 1  # a response reads on after its connection is closed
        self._used = time.monotonic()

    def handshake(self) -> None:
        self._run(self._tls.do_handshake)

    def pin(self) -> str:
        return _pin(self._tls.getpeercert(binary_form=True))

    def _run(self, operation: Callable[..., Any], *args: Any) -> Any:
        """Repeats an operation of TLS until the bytes that it needs have arrived."""
        while True:
            try:
                result = operation(*args)
            except ssl.SSLWantReadError:
                self._flush()
                self._receive()
            else:
                self._flush()
                return result

    def _flush(self) -> None:
        while data := self._outgoing.read(2 * _STEP):
            self._below.settimeout(self._limit.left())
            self._below.sendall(data)
            self._limit.moved(len(data))

    def _receive(self) -> None:
        self._below.settimeout(self._limit.left())
        data = self._below.recv(_STEP)
        self._used = time.monotonic()
        self._limit.moved(len(data))
        if data:
            self._incoming.write(data)
        else:
            self._incoming.write_eof()

    def sendall(self, data: bytes) -> None:
        for start in range(0, len(data), _STEP):
            self._run(self._tls.write, data[start:start + _STEP])

    def read(self, most: int) -> bytes:
        try:
            return bytes(self._run(self._tls.read, most))
        except (ssl.SSLEOFError, ssl.SSLZeroReturnError):  # HTTP notices a cut body
            return b""

    def is_stale(self) -> bool:
        """Whether an idle connection was closed, has failed its probes, or is about to be closed."""
        with selectors.DefaultSelector() as selector:
            selector.register(self._below, selectors.EVENT_READ)
            return bool(selector.select(0)) or time.monotonic() - self._used > _MAX_IDLE_S

    def makefile(self, _mode: str) -> io.BufferedReader:
        self._users += 1
        return io.BufferedReader(_Reader(self.read, self.close))

    def close(self) -> None:
        self._users -= 1
        if not self._users:
            self._below.close()


class _Reader(io.RawIOBase):
    """A file over a function that returns up to so many bytes, and none at the end."""

    def __init__(self, read: Callable[[int], bytes], close: Callable[[], None]) -> None:
        self._read, self._close = read, close

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        data = self._read(min(len(buffer), _STEP))
        buffer[:len(data)] = data
        return len(data)

    def close(self) -> None:
        if not self.closed:
            self._close()
        super().close()


def _dial(host: str, port: int, limit: _TimeLimit) -> socket.socket:
    """Opens a TCP connection whose probes find out if it dies while it is idle."""
    below = socket.create_connection((host, port), limit.left())
    options = {"TCP_NODELAY": 1, "TCP_KEEPIDLE": _PROBE_S, "TCP_KEEPINTVL": _PROBE_S, "TCP_KEEPCNT": 2, "TCP_NOTSENT_LOWAT": _STEP}
    for name, value in options.items():
        with contextlib.suppress(AttributeError, OSError):  # not every system has each one
            below.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)
    with contextlib.suppress(OSError):
        below.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    return below


def _authority(host: str, port: int) -> str:
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def _is_exempt(host: str, port: int) -> bool:
    """Whether a host is this machine, or NO_PROXY lists it: by name, domain, address or network."""
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        address = None
    if host == "localhost" or address is not None and address.is_loopback:
        return True
    for entry in (os.environ.get("NO_PROXY") or os.environ.get("no_proxy", "")).lower().split(","):
        entry = entry.strip().removesuffix(f":{port}").strip("[]")
        with contextlib.suppress(ValueError):
            if address is not None and address in ipaddress.ip_network(entry, strict=False):
                return True
        if entry in ("*", host) or entry and host.endswith("." + entry.lstrip("*.")):
            return True
    return False


class _Proxy:
    """The proxy that HTTPS_PROXY names. It only passes the node's TLS through."""

    def __init__(self, setting: str) -> None:
        try:
            self._url = urllib.parse.urlsplit(setting if "://" in setting else "http://" + setting)
            self._host = self._url.hostname or ""
            self._port = self._url.port or {"http": 80, "https": 443}.get(self._url.scheme, 0)
        except ValueError:
            self._host = ""
        if not self._host or self._url.scheme not in ("http", "https"):
            raise Error("HTTPS_PROXY must be an http:// or https:// URL. Correct it, or add this host to NO_PROXY")
        self.name = f"the proxy {self._url.scheme}://{_authority(self._host, self._port)}"  # without a password

    @staticmethod
    def setting_for(host: str, port: int) -> str | None:
        setting = os.environ.get("HTTPS_PROXY") or os.environ.get("https_proxy")
        return setting if setting and not _is_exempt(host, port) else None

    def tunnel(self, host: str, port: int, limit: _TimeLimit) -> socket.socket:
        """Raises Error if only people can end the failure."""
        with contextlib.ExitStack() as on_error:
            below = on_error.enter_context(_dial(self._host, self._port, limit))
            if self._url.scheme == "https":
                below = on_error.enter_context(self._with_tls(below))
            below.sendall(self._connect_request(_authority(host, port)))
            status = self._status(below, limit)
            if status in (403, 405, 407):
                step = "give user and password in HTTPS_PROXY" if status == 407 else "ask for access to this address"
                raise Error(f"{self.name} answered {status}; {step}, or add this host to NO_PROXY")
            if status != 200:
                raise OSError(f"it answered {status}")
            on_error.pop_all()
        return below

    def _with_tls(self, below: socket.socket) -> socket.socket:
        try:
            return ssl.create_default_context().wrap_socket(below, server_hostname=self._host)
        except ssl.SSLCertVerificationError as error:
            raise Error(f"the certificate of {self.name} is not trusted ({error.verify_message}); "
                        "name its authority in SSL_CERT_FILE") from error

    def _connect_request(self, target: str) -> bytes:
        lines = [f"CONNECT {target} HTTP/1.1", f"Host: {target}"]
        if self._url.username is not None:
            secret = urllib.parse.unquote_to_bytes(f"{self._url.username}:{self._url.password or ''}")
            lines.append("Proxy-Authorization: Basic " + base64.b64encode(secret).decode())
        return "\r\n".join([*lines, "", ""]).encode()

    @staticmethod
    def _status(below: socket.socket, limit: _TimeLimit) -> int:
        """Reads the answer to CONNECT. Nothing follows it before the client begins with TLS."""
        head = b""
        while b"\r\n\r\n" not in head and len(head) < _STEP:
            below.settimeout(limit.left())
            if not (data := below.recv(_STEP)):
                break
            head += data
        if not (line := re.match(rb"HTTP/1\.[01] ([0-9]{3})", head)):
            raise OSError("it does not answer as a proxy")
        return int(line[1])


class _Connection(http.client.HTTPConnection):
    """A connection with TLS. It never connects by itself, since the caller must check each new one."""

    default_port = 443
    auto_open = 0

    def __init__(self, host: str, port: int, proxy: _Proxy | None, limit: _TimeLimit) -> None:
        super().__init__(host, port)
        self._proxy, self._limit = proxy, limit

    def connect(self, share: float = 1) -> None:
        self._limit.begin(share=share)
        below = (self._proxy.tunnel if self._proxy else _dial)(self.host, self.port, self._limit)
        self.sock = _TlsSocket(below, self.host, self._limit)
        self.sock.handshake()

    def begin(self, method: str, path: str, body: bytes | None = None, headers: Mapping[str, str] | None = None) -> http.client.HTTPResponse:
        """Sends a request, and reads the header of its answer."""
        self._limit.begin(len(body or b""))
        self.request(method, path, body, {"Accept-Encoding": "gzip", **(headers or {})})
        response = self.getresponse()
        self._limit.begin_answer()
        return response


class Node:
    """The API of one node, over one connection with a pinned TLS key."""

    @overload
    def __init__(self, url: str, genesis: Genesis, committee: Committee, clock: Clock, timeout: float) -> None: ...
    @overload  # Deprecated
    def __init__(self, url: str, genesis: Genesis, clock: Clock, timeout: float) -> None: ...
    def __init__(self, url: str, genesis: Genesis, committee: Any = None, clock: Any = None, timeout: Any = None) -> None:
        if isinstance(committee, Clock):  # Deprecated: the form without a committee
            committee, clock, timeout = None, committee, timeout if clock is None else clock
        committee = committee or Committee(genesis)
        self.url = url
        self._host, self._port = _host_and_port(url)
        self._genesis, self._committee, self._clock, self._timeout = genesis, committee, clock, timeout
        self._pins: dict[str, int] = {}  # pin: its expiry
        self._signer: tuple[str, str] | None = None  # the era and the name of the member that has signed the pins
        self._hint_pause_ends = -math.inf
        self._connection: _Connection | None = None
        self._proxy: _Proxy | None = None  # of the newest connection
        self._is_direct_first = False  # although HTTPS_PROXY names a proxy
        self._was_direct = False  # whether the last connection that worked went without that proxy
        self._unpacks = False  # whether the node has announced that it accepts packed requests
        self._limit = _TimeLimit(self._timeout)

    def request(self, method: str, path: str, body: bytes | None = None, headers: Mapping[str, str] | None = None, *,
                deadline: float = math.inf) -> Answer:
        """Makes one request. It ends at a deadline of time.monotonic. Every failure of the connection is an Unavailable."""
        self._limit.deadline = deadline
        with self._as_unavailable():
            answer = self._exchange(method, path, body, dict(headers or {}))
        self.follow_hint(answer.policy_changes, deadline)
        self.check_member()
        return answer

    def _exchange(self, method: str, path: str, body: bytes | None, headers: dict[str, str]) -> Answer:
        """Packs a long body if the node can unpack it. An older node at the same address cannot read it, and gets it again."""
        is_packed = self._unpacks and len(body or b"") >= _WORTH_PACKING
        if is_packed:
            response = self._open().begin(method, path, gzip.compress(body or b"", 6), {**headers, "Content-Encoding": "gzip"})
        else:
            response = self._open().begin(method, path, body, headers)
        self._unpacks = "gzip" in response.headers.get("Accept-Encoding", "")
        answer = _answer(response)
        if is_packed and not self._unpacks:
            return self._exchange(method, path, body, headers)
        return answer

    def follow_hint(self, changes: int, deadline: float = math.inf) -> None:
        """Reads the node's policy chain if the node claims more changes than are proven. A failure is no error."""
        if changes <= self._committee.history.changes or time.monotonic() < self._hint_pause_ends:
            return
        with contextlib.suppress(Unavailable):
            self.learn_chain(deadline)
        if changes > self._committee.history.changes:
            self._hint_pause_ends = time.monotonic() + _CHAIN_PAUSE_S

    def learn_chain(self, deadline: float = math.inf) -> None:
        """Passes the server's policy chain to the committee. The chain proves itself, so the server needs no pin and gets no token."""
        limit = _TimeLimit(self._timeout)
        limit.deadline = deadline
        with self._as_unavailable(), contextlib.closing(self._connect_either_way(limit, lambda _: None)) as connection:
            self._committee.learn(_fetch_chain(connection))

    def check_member(self) -> None:
        """Raises Unavailable if the pins are those of a node that has left the committee since."""
        if self._drop_former_member():
            raise Unavailable(f"{self.url}: the node has left the committee")

    def _drop_former_member(self) -> bool:
        """Drops the pins and the connection if their signer may not answer here any more."""
        if self._signer is None or _may_answer(self._committee.history, self.url, *self._signer):
            return False
        self.close()
        self._pins = {}
        self._signer = None
        return True

    @contextlib.contextmanager
    def _as_unavailable(self) -> Iterator[None]:
        try:
            yield
        except (OSError, http.client.HTTPException) as error:
            self.close()
            raise self._failure(error) from error
        except Error as error:
            self.close()
            raise Untrusted(f"{self.url} {error}") from error

    def _failure(self, error: Exception) -> Unavailable:
        way = f" through {self._proxy.name}" if self._proxy else ""
        return Unavailable(f"{self.url}{way}: {error or type(error).__name__}")

    def close(self) -> None:
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    def _open(self) -> _Connection:
        """Returns the kept connection, or a new one if that is closed or dead."""
        self._drop_former_member()
        if self._connection is None or self._connection.sock is None or self._connection.sock.is_stale():
            self.close()
            self._connection = self._connect()
        return self._connection

    def _connect(self) -> _Connection:
        return self._connect_either_way(self._limit, self._check_key)

    def _connect_either_way(self, limit: _TimeLimit, check: Callable[[_Connection], None]) -> _Connection:
        """Returns a connection that has passed a check: through the proxy or directly, first in the way that worked last."""
        setting = _Proxy.setting_for(self._host, self._port)
        if setting is None:
            return self._connect_by(None, limit, check)
        failures: dict[bool, Exception] = {}
        reasons = []
        for is_direct, share in ((self._is_direct_first, 0.5), (not self._is_direct_first, 1)):
            try:
                connection = self._connect_by(None if is_direct else setting, limit, check, share)
            except (OSError, http.client.HTTPException, Error) as error:
                failures[is_direct] = error
                way = f"through {self._proxy.name}" if self._proxy else "directly" if is_direct else "through a proxy"
                reasons.append(f"{way}: {error or type(error).__name__}")
            else:
                self._is_direct_first = self._was_direct = is_direct
                return connection
        self._proxy = None
        self._is_direct_first = not self._is_direct_first  # the other way gets the whole time next
        if isinstance(failures[self._was_direct], Error):
            raise Error("cannot be reached " + "; ".join(reasons))
        raise OSError("; ".join(reasons))

    def _connect_by(self, setting: str | None, limit: _TimeLimit, check: Callable[[_Connection], None], share: float = 1) -> _Connection:
        self._proxy = None  # a setting may be unusable
        if setting:
            self._proxy = _Proxy(setting)
        connection = _Connection(self._host, self._port, self._proxy, limit)
        try:
            connection.connect(share)
            check(connection)
        except BaseException:
            connection.close()
            raise
        return connection

    def _check_key(self, connection: _Connection) -> None:
        """Checks the TLS key of the server before a request is sent."""
        shown = connection.sock.pin()
        if not self._is_pinned(shown):
            self._fetch_pins(connection, shown)
        if connection.sock is None:  # a server may close after each response
            connection.connect()
        if connection.sock.pin() not in self._pins:
            raise Error("has changed to a TLS key that its node has not signed")

    def _is_pinned(self, shown: str) -> bool:
        """Whether this node's pins, or saved ones, contain a TLS key and are still valid."""
        now = self._clock.now_ms()
        if self._pins.get(shown, 0) >= now:
            return True
        for text in self._committee._saved_pins.texts():
            with contextlib.suppress(Error):
                pins = self._verify_pins(text)
                if shown in pins["pins"] and pins["expires_at"] >= now:
                    self._adopt(pins)
                    return True
        return False

    def _adopt(self, pins: Mapping[str, Any]) -> None:
        self._pins = {pin: pins["expires_at"] for pin in pins["pins"]}
        self._signer = (self._committee.history.era, pins["node"])

    def _fetch_pins(self, connection: _Connection, shown: str) -> None:
        """Requests the signed pins over the same connection. They must contain its TLS key."""
        try:
            text = next(json.dumps(n["pins"]) for n in _fetch(connection, "/v1/nodes")["nodes"] if n.get("pins"))
        except (StopIteration, KeyError, TypeError, AttributeError):  # another service may have the address of a former node
            raise Error("has no signed pins for its TLS key" + self._suspect()) from None
        except Error as error:
            raise Error(f"{error}{self._suspect()}") from error
        try:
            pins = self._verify_pins(text)
        except UnknownNode:
            # It joined or moved later: the policy chain proves that it is in the committee.
            self._committee.learn(_fetch_chain(connection))
            pins = self._verify_pins(text)
        if shown not in pins["pins"]:
            raise Error(f"uses a TLS key that node {pins['node']} has not signed{self._suspect()}")
        self._adopt(pins)
        self._committee._saved_pins.put(pins["node"], text, self._committee.history.node_keys)

    def _suspect(self) -> str:
        """The likely cause of a foreign TLS key."""
        return f": {self._proxy.name} may open TLS, so ask for an exception for this address" if self._proxy else ""

    def _verify_pins(self, text: str) -> dict[str, Any]:
        known = self._committee.history
        pins = verify_pins(text, self._genesis.cluster, known.node_keys, self._clock.now_ms())
        check_address(self.url, pins["node"], known.terms[-1][1])
        return pins

    # Deprecated

    def ask(self, method: str, path: str, body: bytes | None = None, headers: Mapping[str, str] | None = None) -> Answer:
        """Deprecated: use request."""
        return self.request(method, path, body, headers)


def _host_and_port(url: str) -> tuple[str, int]:
    with contextlib.suppress(ValueError):
        place = urllib.parse.urlsplit(url)
        if place.scheme == "https" and place.hostname and not place.query:
            return place.hostname, place.port or 443
    raise Error(f"{url!r} is not the https URL of a node")


def _may_answer(history: History, url: str, era: str, node: str) -> bool:
    """Whether a node of an era is still a member, and the address is not that of another one. An era uses no name twice."""
    if era != history.era or node not in history.node_keys:
        return False
    try:
        check_address(url, node, history.terms[-1][1])
    except UnknownNode:
        return False
    return True


def check_address(url: str, node: str, policy: Policy) -> None:
    """At the address of a member, only that member may answer. Otherwise one node could answer for all.

    Any other address, such as that of a load balancer, may lead to every member.
    """
    def place(address: str) -> tuple[str | None, int, str]:
        parts = urllib.parse.urlsplit(address)
        return parts.hostname, parts.port or 443, parts.path.rstrip("/")

    for member in policy.witnesses:
        if place(member.url) == place(url) and member.name != node:
            raise UnknownNode(f"is the address of {member.name}, but {node} answers")


def _pin(certificate: bytes | None) -> str:
    """SHA-256 of a certificate's SubjectPublicKeyInfo."""
    public = x509.load_der_x509_certificate(certificate or b"").public_key()
    info = public.public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    return hashlib.sha256(info).hexdigest()


_MAX_ANSWER = 64 << 20  # unpacked
_MAX_PADDING = 256 << 10


def _fetch(connection: _Connection, path: str) -> dict[str, Any]:
    """Reads a document that proves itself, so the connection needs no pin."""
    if connection.sock is None:
        connection.connect()
    answer = _answer(connection.begin("GET", path))
    if answer.status != 200:
        raise answer.problem()
    try:
        return _json(answer.body)
    except ValueError as error:
        raise Error(f"{path}: {error}") from error


def _fetch_chain(connection: _Connection) -> bytes:
    try:
        return _string(_fetch(connection, "/v1/policy?format=json")["chain"]).encode()
    except (ValueError, KeyError, TypeError) as error:
        raise Error("has sent no policy chain") from error


def _body(response: http.client.HTTPResponse) -> io.BufferedReader:
    """The unpacked body of a response, as it arrives. One that is cut off or corrupt raises an HTTPException."""
    def read(most: int) -> bytes:
        data = response.read1(most)
        if not data and response.length:
            raise http.client.HTTPException("the answer was cut off")
        return data

    coding = response.headers.get("Content-Encoding", "identity").lower()
    if coding not in ("identity", "gzip"):
        raise http.client.HTTPException(f"an answer has the unknown coding {coding[:40]!r}")
    return io.BufferedReader(_Reader(_unpacking(read) if coding == "gzip" else read, response.close))


def _unpacking(read_packed: Callable[[int], bytes]) -> Callable[[int], bytes]:
    """Turns a function that reads gzip into one that reads its content, and never unpacks more than is requested."""
    inflater = zlib.decompressobj(16 + zlib.MAX_WBITS)

    def read(most: int) -> bytes:
        idle = 0  # packed bytes without content
        try:
            data = inflater.decompress(inflater.unconsumed_tail, most)
            while not data and idle < _MAX_PADDING and (packed := read_packed(_STEP)):
                idle += len(packed)
                data = inflater.decompress(packed, most)
        except zlib.error as error:
            raise http.client.HTTPException(f"a packed answer is corrupt: {error}") from error
        if inflater.unused_data or not data and not inflater.eof:
            raise http.client.HTTPException("a packed answer is cut off or padded")
        return data

    return read


def _answer(response: http.client.HTTPResponse) -> Answer:
    with _body(response) as file:
        body = file.read(_MAX_ANSWER + 1)
    if len(body) > _MAX_ANSWER:
        raise http.client.HTTPException("an answer is too long")
    wait, date = response.headers.get("Retry-After", ""), response.headers.get("Date")
    with contextlib.suppress(TypeError, ValueError):
        stated = int(email.utils.parsedate_to_datetime(date).timestamp() * 1000) if date else None
        return Answer(response.status, body, float(wait) if wait.isdigit() else 0.0, stated, _hint(response))
    return Answer(response.status, body, 0.0, None, _hint(response))


def _hint(response: http.client.HTTPResponse) -> int:
    """The number of changes in the node's policy chain, as the node states it. Nodes up to v1.1.1 state none."""
    text = response.headers.get("Tallyvault-Policy-Changes", "")
    return int(text) if re.fullmatch(r"[0-9]{1,9}", text) else 0


FIRST_PAUSE_S, LONGEST_PAUSE_S = 0.1, 5.0
LEAVE_TIMEOUT_S = 2.0  # for each old node, before the client enters a new era
_CHAIN_PAUSE_S = 5.0  # between two requests for the chain of one address, unless a hint has proven true


@overload
def pause_s(round_number: int, retry_after: float = 0.0) -> float: ...
@overload  # Deprecated
def pause_s(round_number: int, asked: float) -> float: ...
def pause_s(round_number: int, retry_after: float = 0.0, *, asked: float = 0.0) -> float:
    """The random, growing pause before the next round; at least as long as a node requested."""
    return max(retry_after, asked, min(FIRST_PAUSE_S * 2 ** min(round_number, 16), LONGEST_PAUSE_S) * random.uniform(0.5, 1.0))


def _with_query(path: str, query: Mapping[str, Any]) -> str:
    """Appends the parameters that are not None."""
    text = urllib.parse.urlencode({name: value for name, value in query.items() if value is not None})
    if not text:
        return path
    return path + ("&" if "?" in path else "?") + text


class Client:
    """Tries one node after the other until one answers or the time is over.

    With urls it uses these addresses and no others. Without, it follows the committee: it uses the members of the newest
    policy chain that it has verified. If they do not answer, it also requests the chain at the addresses in via, which it
    trusts for nothing. chain_file keeps the chain for the next start, and a file beside it keeps the nodes' pins.
    timeout is how long a request may stand still.
    """

    def __init__(self, genesis: Genesis, key: Key | None = None, urls: Sequence[str] | None = None, *,
                 clock: Clock | None = None, timeout: float = _Default(10), via: Sequence[str] | None = None,
                 chain_file: str | None = None):
        if isinstance(via, str):
            raise Error(f"via is {via!r}: give a list of URLs")
        self.genesis, self._key, self.clock = genesis, key, clock or Clock()
        self.committee = Committee(genesis, self._check_leave, chain_file=chain_file)
        self._timeout = timeout
        self._is_following = not urls
        self._via = list(via or [])
        for url in self._via:
            _host_and_port(url)
        self._listed = self.committee.history  # the history whose members are in _nodes
        self._nodes = [self._new_node(url) for url in urls or self._listed.urls]
        self._unreachable: set[Node] = set()  # the nodes whose last request got no response
        self._failed: set[Node] = set()  # the nodes that have failed since the last usable answer
        self._searched: dict[str, float] = {}  # address: the time (monotonic) of the last search there
        self._via_failure = ""
        self._token, self._token_ends = "", 0

    def _new_node(self, url: str) -> Node:
        return Node(url, self.genesis, self.committee, self.clock, self._timeout)

    def _current_nodes(self) -> list[Node]:
        """The nodes, in the order in which the client tries them. Members keep their places and their connections."""
        if self._is_following and self._listed is not self.committee.history:
            self._listed = self.committee.history
            kept = {}
            for node in self._nodes:
                if node.url in self._listed.urls:
                    kept[node.url] = node
                else:
                    node.close()
            self._nodes = [*kept.values(), *(self._new_node(url) for url in self._listed.urls if url not in kept)]
        return self._nodes

    def _search_if_failing(self, deadline: float) -> None:
        """Searches after a round without a usable answer. Silent nodes can take all the time of a call, so via is tried once before that."""
        if not self._failed or not self._lacks_member():
            return
        if self._failed.issuperset(self._current_nodes()):
            self._search(deadline)
        else:
            self._request_chains([url for url in self._other_addresses() if url not in self._searched], deadline)

    def _search(self, deadline: float) -> None:
        """Looks for a newer committee if a member is unreachable: in the chain file, at the members that answer, and at via."""
        if self._lacks_member():
            others = self._other_addresses()
            answering = [node.url for node in self._current_nodes() if node not in self._unreachable]
            self._request_chains(answering + others, deadline)

    def _lacks_member(self) -> bool:
        return self._is_following and not self._unreachable.isdisjoint(self._current_nodes())

    def _other_addresses(self) -> list[str]:
        """Reads the chain file again. Returns via, and the members of a later era in that file."""
        later = self.committee.recall()
        return self._via + (later.urls if later else [])

    def _request_chains(self, urls: Sequence[str], deadline: float) -> None:
        """Requests the chain at one address after the other, until one is newer. Each gets an equal part of the time, as does the caller."""
        known = self.committee.history
        due = [url for url in dict.fromkeys(urls) if time.monotonic() >= self._searched.get(url, -math.inf) + _CHAIN_PAUSE_S]
        for position, url in enumerate(due):
            now = time.monotonic()
            if now >= deadline or self.committee.history is not known:
                return
            failure = ""
            try:
                self._new_node(url).learn_chain(_like(deadline, now + (deadline - now) / (len(due) - position + 1)))
            except Unavailable as error:
                failure = str(error)
            self._searched[url] = time.monotonic()
            if url in self._via:
                self._via_failure = failure or f"{url} has no newer policy chain"

    def _with_advice(self, error: Unavailable) -> Unavailable:
        """Adds the next step to an error if no member answers."""
        silent = self._failed & self._unreachable
        if not self._is_following or not silent.issuperset(self._current_nodes()):
            return error
        advice = 'No known node answers. If all were replaced, the address of one current node is enough: give it as via=["URL"], or with --via URL'
        if self._via_failure:
            advice += f" (tried: {self._via_failure[:300]!r})"
        return type(error)(f"{error}. {advice}", error.retry_after)

    def _check_leave(self) -> None:
        """Stays in an era while its committee works. More members must state that than may lie, and at least two."""
        members = self.committee.history.terms[-1][1].witnesses
        if sum(self._has_leader(member.url) for member in members) >= max(2, (len(members) - 1) // 3 + 1):
            raise Error("leads into a new era, but the committee before it still works: ask the committee which one counts")

    def _has_leader(self, url: str) -> bool:
        """Whether a member of the client's era answers at an address, and has a leader."""
        def stay() -> None:
            raise Error("is of another era")

        committee = Committee(self.genesis, stay)
        committee.history = self.committee.history
        with contextlib.closing(Node(url, self.genesis, committee, self.clock, LEAVE_TIMEOUT_S)) as node:
            with contextlib.suppress(Unavailable, ValueError, KeyError, TypeError, AttributeError):
                return any(n.get("leader") for n in _json(node.request("GET", "/v1/nodes").body)["nodes"])
        return False

    def _node(self) -> Node:
        """The node to try next."""
        return self._current_nodes()[0]

    def _untried_node(self, tried: Container[Node], deadline: float) -> Node | None:
        """Moves the next node of a round to the front, and returns it. Members that a search finds join the round."""
        self._search_if_failing(deadline)
        nodes = self._current_nodes()
        for position, node in enumerate(nodes):
            if node not in tried:
                nodes.insert(0, nodes.pop(position))
                return node
        return None

    def _request(self, node: Node, method: str, path: str, body: bytes | None = None, headers: Mapping[str, str] | None = None, *,
                 deadline: float) -> Answer:
        """Makes one request, and notes whether the node is reachable."""
        try:
            answer = node.request(method, path, body, headers, deadline=deadline)
        except Unavailable:
            self._unreachable.add(node)
            raise
        self._unreachable.discard(node)
        return answer

    def _note_failure(self, node: Node) -> None:
        """Notes that a node gave no usable answer, and turns to the next one."""
        self._failed.add(node)
        if self._node() is node:
            self._next_node()

    def close(self) -> None:
        for node in self._nodes:
            node.close()

    def get(self, path: str, timeout: float = _Default(30), **query: Any) -> dict[str, Any]:
        """Reads a document. Raises Refused for a refusal and Unavailable without an answer in time."""
        return _json(self.get_bytes(path, timeout, **query))

    def get_bytes(self, path: str, timeout: float = _Default(30), **query: Any) -> bytes:
        return self._read(_with_query(path, query), time.monotonic() + timeout)

    def _read(self, path: str, ends: float, deadline: float = math.inf) -> bytes:
        """Begins no further round of the nodes after ends. The deadline also interrupts a round."""
        for round_number in range(1 << 30):
            last = Unavailable("no node was tried")
            failures: dict[Node, Unavailable] = {}
            while node := self._untried_node(failures, deadline):
                if time.monotonic() >= deadline:
                    raise self._with_advice(Unavailable(f"no response within the timeout ({last})"))
                try:
                    answer = self._authorised(node, path, deadline)
                except Unavailable as error:
                    last = error
                else:
                    if answer.status != 429 and answer.status < 500:
                        self._failed.clear()
                        if answer.status != 200:
                            raise answer.problem()
                        return answer.body
                    last = Unavailable(str(answer.problem()), max(last.retry_after, answer.retry_after))
                failures[node] = last
                self._note_failure(node)
            wait = pause_s(round_number, last.retry_after)
            if time.monotonic() + wait > ends or all(isinstance(failure, Untrusted) for failure in failures.values()):
                raise self._with_advice(last)
            time.sleep(wait)
        raise AssertionError("unreachable")

    def _authorised(self, node: Node, path: str, deadline: float) -> Answer:
        # A subclass may have replaced confirms_time, which has no deadline.
        confirms = self.confirms_time if deadline == math.inf else functools.partial(self._confirms_time, deadline=deadline)
        answer = self._request(node, "GET", path, headers=self._headers(), deadline=deadline)
        if (answer.status == 401 and answer.date_ms is not None and abs(answer.date_ms - self.clock.now_ms()) > 20_000
                and confirms(answer.date_ms)):
            # The token has a wrong time. Use the node's clock until the cluster reports the time.
            self.clock.correct(answer.date_ms)
            self._token_ends = 0
            answer = self._request(node, "GET", path, headers=self._headers(), deadline=deadline)
        return answer

    def confirms_time(self, stated_ms: int) -> bool:
        """Compares a long correction of the clock with the time of other nodes: one that lies could collect
        tokens for the future. Raises Unavailable if no other node answers. With one URL there is no comparison."""
        return self._confirms_time(stated_ms, math.inf)

    def _confirms_time(self, stated_ms: int, deadline: float) -> bool:
        nodes = self._current_nodes()
        if len(nodes) == 1 or abs(stated_ms - self.clock.local_ms()) <= 60_000:
            return True
        heard = []
        for node in nodes[1:]:
            with contextlib.suppress(Unavailable):
                heard.append(self._request(node, "GET", "/v1/nodes", deadline=deadline).date_ms)
        if not heard:
            self._search(deadline)  # the next attempt may have other members to compare with
            raise Unavailable("only one node finds this machine's clock wrong; if it is right, set the clock")
        return any(date is not None and abs(date - stated_ms) <= 60_000 for date in heard)

    def _headers(self) -> dict[str, str]:
        if self._key is None:
            return {}
        now_s = self.clock.now_ms() / 1000
        if not now_s + 60 < self._token_ends < now_s + 2 * MAX_TOKEN_LIFE_S:  # the clock may have been set back
            self._token, self._token_ends = token(self._key, self.genesis.cluster, now_s), int(now_s) + MAX_TOKEN_LIFE_S
        return {"Authorization": "Bearer " + self._token}

    def _next_node(self) -> None:
        nodes = self._current_nodes()
        nodes.append(nodes.pop(0))

    def post_batch(self, envelopes: Sequence[str], *, deadline: float = math.inf) -> list[dict[str, Any]]:
        """Sends commands to one node, once. Returns an outcome or a problem for each.

        Unavailable means that their outcomes are unknown: send the same bytes again.
        A missing line of the answer becomes a problem with the code Unavailable.
        """
        self.genesis.check_current()
        node = self._node()
        try:
            lines = self._post_batch(node, envelopes, deadline)
        except Unavailable as error:
            self._note_failure(node)
            self._search_if_failing(deadline)
            raise self._with_advice(error) from error.__cause__
        except Refused:
            self._note_failure(node)
            raise
        if all(map(_is_unavailable, lines)):  # as at a node that the others have left behind
            self._note_failure(node)
            self._search_if_failing(deadline)
        else:
            self._failed.clear()
        return lines

    def _post_batch(self, node: Node, envelopes: Sequence[str], deadline: float) -> list[dict[str, Any]]:
        body = "".join(e + "\n" for e in envelopes).encode()
        answer = self._request(node, "POST", "/v1/commands:batch", body, {"Content-Type": "application/x-ndjson"}, deadline=deadline)
        if answer.status != 200:
            problem = answer.problem()
            if answer.status == 429 or answer.status >= 500 or problem.code not in _CODES:
                raise Unavailable(str(problem), answer.retry_after)
            raise problem
        lines: list[dict[str, Any]] = []
        for text in answer.body.splitlines():
            with contextlib.suppress(ValueError):
                lines.append(_json(text))
        missing = {"problem": {"code": "Unavailable", "detail": "the answer was cut off"}}
        return [line if line.get("line") == n else missing for n, line in
                enumerate(lines[:len(envelopes)] + [{}] * (len(envelopes) - len(lines)), 1)]

    def outcome(self, command: str) -> dict[str, Any] | None:
        """The outcome of a command, or None if it was never logged."""
        try:
            return self.get(f"/v1/commands/{command}")
        except Refused as refused:
            if refused.code == "NotFound":
                return None
            raise

    def last_nonces(self, timeout: float = _Default(30)) -> dict[str, int]:
        """The last nonce of each lane that the key has used, from the leader's state."""
        found, query = {}, {"key": self._key.id if self._key else "", "limit": 1000, "consistency": "linearizable"}
        while True:
            page = self.get("/v1/lanes", timeout, **query)
            found.update({row["lane"]: int(row["last_nonce"]) for row in page["lanes"]})
            if not page.get("next"):
                return found
            query["after"] = page["next"]

    def history(self, timeout: float = _Default(30)) -> History:
        """The policies of the committee since the genesis, verified."""
        if self._is_following and (later := self.committee.recall()):  # an old node may still answer, and not know of that era
            self._request_chains(later.urls + self._via, _like(timeout, time.monotonic() + timeout))
        self.committee.learn(self.get("/v1/policy", timeout, format="json")["chain"].encode())
        return self.committee.history

    @property
    def era(self) -> str:
        """The id of the newest era that the client knows."""
        return self.committee.history.era

    @property
    def recoveries(self) -> list[tuple[str, int]]:
        """The recoveries that led to this era; see History."""
        return self.committee.history.recoveries

    def follows(self, era: str) -> bool:
        """Whether a policy chain leads into the era that a node states. The client follows it then."""
        if era != self.era:
            self.history()
        return era == self.era


def _is_unavailable(line: Mapping[str, Any]) -> bool:
    """Whether a line of the answer to a batch leaves the outcome of its command unknown."""
    return (line.get("problem") or {}).get("code") == "Unavailable"


# --------------------------------------------------------------------------
# Outbox: measurements on this disk and their progress

STORED, SENT, ACCEPTED, REFUSED, CLOSED, SETTLED, RELEASED = (
    "stored", "sent", "accepted", "refused", "closed", "settled", "released")

_SCHEMA = """
CREATE TABLE IF NOT EXISTS readings (
    seq INTEGER PRIMARY KEY AUTOINCREMENT,
    market TEXT NOT NULL, meter TEXT NOT NULL, register TEXT NOT NULL, measured_at INTEGER NOT NULL,
    clock_sync TEXT NOT NULL, meter_status TEXT NOT NULL,
    correction INTEGER,          -- of the clock that gave measured_at; NULL if the meter gave it
    fate TEXT NOT NULL DEFAULT 'stored',
    nonce INTEGER, identity TEXT, command TEXT,    -- identity of the signed command until its outcome is known
    number TEXT, accepted_leaf INTEGER,            -- the journal has the reading up to this leaf
    detail TEXT NOT NULL DEFAULT '', recovery TEXT NOT NULL DEFAULT '', code TEXT NOT NULL DEFAULT '',
    skewed INTEGER NOT NULL DEFAULT 0,             -- number of refusals for a wrong time
    leaf TEXT, settlement TEXT, net TEXT, final INTEGER NOT NULL DEFAULT 0,
    UNIQUE (meter, measured_at));
CREATE INDEX IF NOT EXISTS open_readings ON readings (meter, measured_at) WHERE fate IN ('stored', 'sent');
CREATE INDEX IF NOT EXISTS followed_readings ON readings (seq) WHERE fate IN ('accepted', 'settled') OR fate IN ('closed', 'released') AND NOT final;
CREATE TABLE IF NOT EXISTS commands (identity TEXT PRIMARY KEY, envelope TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS lanes (lane TEXT PRIMARY KEY, nonce INTEGER NOT NULL);
CREATE TABLE IF NOT EXISTS facts (name TEXT PRIMARY KEY, value TEXT NOT NULL);
"""


# The start of the detail that marks a market's wait for prices. It is in the outbox, so the wait survives a restart.
_AWAITS_PRICE = "waits for its price"


@dataclasses.dataclass(frozen=True)
class Reading:
    """A row of the outbox. fate is the stage that the reading has reached.

    former is set if the cluster before a migration accepted the reading. It has that cluster's id ("cluster") and the
    "number", "leaf" and "settlement" there, which mean nothing in the new cluster.
    """

    seq: int
    market: str
    meter: str
    register: str
    measured_at: int
    clock_sync: str
    meter_status: str
    correction: int | None
    fate: str
    nonce: int | None
    identity: str | None
    command: str | None = None
    number: str | None = None
    accepted_leaf: int | None = None
    detail: str = ""
    recovery: str = ""
    code: str = ""
    skewed: int = 0
    leaf: str | None = None
    settlement: str | None = None
    net: str | None = None
    final: int = 0
    envelope: str | None = dataclasses.field(default=None, repr=False, compare=False)  # of command, until its outcome is known
    former: dict[str, str | None] | None = dataclasses.field(default=None, hash=False)

    @property
    def done(self) -> bool:
        """Whether the row is final."""
        return self.fate == REFUSED or bool(self.former or self.final and self.fate in (CLOSED, RELEASED))


def _check_version(db: sqlite3.Connection, path: str) -> None:
    """Rejects the outbox of a newer release. Every version has the facts "version" and "written_by"; the first may lack them."""
    if "value" not in _columns(db, "facts"):
        return
    stamp = dict(db.execute("SELECT name, value FROM facts WHERE name IN ('version', 'written_by')").fetchall())
    version, name = str(stamp.get("version", 1)), str(stamp.get("written_by", ""))
    if not re.fullmatch(r"[0-9]{1,10}", version):
        raise Error(f"{path} is corrupt: its version is not a number")
    if int(version) > OUTBOX_VERSION:
        writer, install = (f"release {name}",) * 2 if re.fullmatch(r"[!-~]{1,64}", name) else ("a newer release", "the release that wrote it")
        raise Error(f"{path} was written by {writer} in format version {version}, and this program ({RELEASE}) reads only up to version "
                    f"{OUTBOX_VERSION}. It is not corrupt, and was left untouched: install {install} or a newer one")


def _columns(db: sqlite3.Connection, table: str) -> set[str]:
    return {column[1] for column in db.execute(f"PRAGMA table_info({table})")}


# What sqlite raises for a value that does not fit its column, such as None or a list. The transaction stays usable.
_BAD_VALUE = (sqlite3.IntegrityError, sqlite3.InterfaceError, sqlite3.ProgrammingError, OverflowError, UnicodeError)


class Outbox:
    """Measurements on disk (sqlite, synchronous). Any number of processes may add; only one may send.

    An outbox of release v0.1.0 keeps all its values until bind carries it into the new cluster.
    """

    def __init__(self, path: str, clock: Clock | None = None):
        self.clock = clock or Clock()
        file = pathlib.Path(os.path.realpath(os.fsdecode(path)))
        if file.exists() and os.path.exists(f"{file}-wal"):  # a connection that can write merges this log when it closes
            with contextlib.closing(sqlite3.connect(file.as_uri() + "?mode=ro", timeout=30.0, uri=True)) as db:
                _check_version(db, path)
        self._copy: pathlib.Path = file.with_name(file.name + ".e62c18a4")  # from before a migration
        self._db = sqlite3.connect(path, timeout=30.0, isolation_level=None)
        try:
            _check_version(self._db, path)
            self._prepare()
        except BaseException:
            self.close()
            raise
        self._opened_origin_ms = self._origin_ms()
        self._load_correction()

    def _origin_ms(self) -> int | None:
        return getattr(self.clock, "_origin_ms", None)  # a program's clock need not be a Clock

    def _clock_was_set(self) -> bool:
        """Reports whether the corrections in this outbox belong to an earlier setting of the wall clock."""
        stored = self.fact("clock_origin_ms")
        return _moved_apart(self._opened_origin_ms if stored is None else int(stored), self._origin_ms())

    def _load_correction(self) -> None:
        stored = self.fact("correction_ms")
        if stored and not self._clock_was_set():
            self.clock.correction_ms = int(stored)

    def _track_clock(self, db: sqlite3.Connection) -> None:
        """Ends the stored correction if the wall clock was set. It precedes every write of a time or a correction."""
        if self._clock_was_set():
            # These readings have the cluster's time. A correction of the new setting must not move them.
            db.execute("UPDATE readings SET correction = NULL WHERE fate = 'stored' AND correction != 0")
            db.execute("DELETE FROM facts WHERE name IN ('correction_ms', 'clock_origin_ms')")
        if (origin_ms := self._origin_ms()) is not None:
            db.execute("INSERT OR IGNORE INTO facts VALUES ('clock_origin_ms', ?)", (str(origin_ms),))

    def _prepare(self) -> None:
        """Creates the tables of a new outbox, and adds what one of v0.1.0 lacks. That release can still use it then."""
        self._db.execute("PRAGMA journal_mode = WAL")
        self._db.execute("PRAGMA synchronous = FULL")  # a committed transaction is on disk
        is_new = not _columns(self._db, "readings")
        self._db.executescript(_SCHEMA)
        if is_new:
            with self._transaction():
                self._stamp()
        if self._is_e62c18a4():
            with self._transaction() as db:
                for name, kind in (("command", "TEXT"), ("accepted_leaf", "INTEGER"), ("former", "TEXT")):
                    if name not in _columns(db, "readings"):
                        db.execute(f"ALTER TABLE readings ADD COLUMN {name} {kind}")
                db.execute("INSERT OR IGNORE INTO commands SELECT identity, envelope FROM readings WHERE fate = 'sent'")
                db.execute("UPDATE readings SET command = identity WHERE envelope IS NOT NULL")
                db.execute("UPDATE readings SET command = NULL WHERE command IS NOT NULL AND fate != 'sent'")
        self._former = "former" if "former" in _columns(self._db, "readings") else "NULL"

    def _is_e62c18a4(self) -> bool:
        return "envelope" in _columns(self._db, "readings") and self.fact("version") is None

    def _stamp(self) -> None:
        self._db.executemany("INSERT OR IGNORE INTO facts VALUES (?, ?)", [("version", str(OUTBOX_VERSION)), ("written_by", RELEASE)])

    def close(self) -> None:
        self._db.close()

    @contextlib.contextmanager
    def _transaction(self) -> Iterator[sqlite3.Connection]:
        self._db.execute("BEGIN IMMEDIATE")
        try:
            yield self._db
        except BaseException:
            self._db.execute("ROLLBACK")
            raise
        self._db.execute("COMMIT")

    def add(self, market: str, meter: str, register: int, measured_at: int | None = None, *,
            clock_sync: str = "ntp", meter_status: str = "ok") -> int:
        """Stores a measurement on disk and returns its number in this outbox.

        register counts the meter's smallest unit. measured_at is unix milliseconds, by the meter;
        without it this clock gives the time, which moves with corrections of the clock until it is sent.
        Storing the same meter and time again changes nothing.
        """
        return self.add_all([(market, meter, register, measured_at, clock_sync, meter_status)])[0]

    def add_all(self, rows: Iterable[tuple[str, str, int, int | None, str, str]]) -> list[int]:
        """Stores many measurements in one transaction, all or none."""
        with self._transaction() as db:
            self._track_clock(db)
            return [self._add(db, *row) for row in rows]

    def add_each(self, rows: Iterable[tuple[str, str, int, int | None, str, str]]) -> list[int | Error]:
        """Stores many measurements in one transaction. Returns for each its number, or the reason why it was left out."""
        results: list[int | Error] = []
        with self._transaction() as db:
            self._track_clock(db)
            self._load_correction()  # the program that sends may have corrected the clock since this one opened the outbox
            for row in rows:
                try:
                    results.append(self._add(db, *row))
                except Error as error:
                    results.append(error)
                except _BAD_VALUE as error:
                    results.append(Error(f"a value cannot be stored: {error}"))
        return results

    def _add(self, db: sqlite3.Connection, market: str, meter: str, register: int, measured_at: int | None,
             clock_sync: str, meter_status: str) -> int:
        register = _register(register)
        correction = None
        if measured_at is None:
            measured_at, correction = self.clock.now_ms(), self.clock.correction_ms
        values = (market, meter, str(register), measured_at, clock_sync, meter_status, correction)
        added = db.execute("INSERT INTO readings (market, meter, register, measured_at, clock_sync, meter_status, correction) "
                           "VALUES (?, ?, ?, ?, ?, ?, ?) ON CONFLICT DO NOTHING", values)
        if added.rowcount:
            return added.lastrowid or 0
        seq, known = db.execute("SELECT seq, register FROM readings WHERE meter = ? AND measured_at = ?", (meter, measured_at)).fetchone()
        if known != str(register):
            raise Error(f"meter {meter} had register {known} at {measured_at} before, now {register}")
        return seq

    def readings(self, where: str = "TRUE", *values: Any) -> list[Reading]:
        derived = {"envelope": "(SELECT c.envelope FROM commands c WHERE c.identity = command)", "former": self._former}
        columns = ", ".join(f"{derived.get(field.name, field.name)} AS {field.name}" for field in dataclasses.fields(Reading))
        rows = self._db.execute(f"SELECT * FROM (SELECT {columns} FROM readings) AS readings WHERE {where} ORDER BY seq", values)
        return [Reading(*row, former=former and json.loads(former)) for *row, former in rows]

    def reading(self, seq: int) -> Reading:
        for row in self.readings("seq = ?", seq):
            return row
        raise Error(f"there is no reading {seq} in this outbox")

    def due(self, but: Iterable[str], limit: int) -> list[Reading]:
        """The oldest reading of each meter, in order of meter, except for meters of which one is on its way.

        Of the readings that wait for the prices of a market, only the oldest is due: every refusal stays in the journal.
        """
        paused, unpriced = list(but), self.unpriced()
        rows = self.readings(
            "seq IN (SELECT seq FROM (SELECT seq, meter, fate, ROW_NUMBER() OVER (PARTITION BY meter ORDER BY fate = 'stored', measured_at) AS place "
            f"FROM readings WHERE fate IN ('stored', 'sent')) WHERE place = 1 AND fate = 'stored' AND meter NOT IN ({', '.join('?' * len(paused))}))",
            *paused)
        rows = [row for row in rows if (oldest := unpriced.get(row.market, row)).seq == row.seq or row.measured_at < oldest.measured_at]
        return sorted(rows, key=lambda row: row.meter)[:limit]

    def unpriced(self) -> dict[str, Reading]:
        """By market, the oldest reading that was last refused for lack of a price. Later ones wait with it."""
        rows = self.readings("fate IN ('stored', 'sent') AND detail LIKE ?", _AWAITS_PRICE + "%")
        return {row.market: row for row in sorted(rows, key=lambda row: row.measured_at, reverse=True)}

    def count_open_since(self, oldest: Reading) -> int:
        """Counts the open readings of the same market that are not older than this one."""
        return self._db.execute("SELECT COUNT(*) FROM readings WHERE fate IN ('stored', 'sent') AND market = ? AND measured_at >= ?",
                                (oldest.market, oldest.measured_at)).fetchone()[0]

    def commands(self) -> list[tuple[str, list[Reading]]]:
        """The signed commands without an outcome, with their readings in order."""
        sent: dict[str, list[Reading]] = {}
        for row in sorted(self.readings("fate = 'sent'"), key=lambda row: row.meter):
            sent.setdefault(row.command or "", []).append(row)
        return [(rows[0].envelope or "", rows) for rows in sent.values()]

    def count_open(self) -> int:
        return self._db.execute("SELECT COUNT(*) FROM readings WHERE fate IN ('stored', 'sent')").fetchone()[0]

    def update(self, seq: int, **members: Any) -> None:
        self.update_all([(seq, members)])

    def update_all(self, updates: Iterable[tuple[int, Mapping[str, Any]]]) -> None:
        """Changes many readings in one transaction, because each one takes a disk write."""
        with self._transaction() as db:
            for seq, members in updates:
                self._set(db, seq, members)

    @staticmethod
    def _set(db: sqlite3.Connection, seq: int, members: Mapping[str, Any]) -> None:
        if "envelope" in members:
            members = _with_command(db, members)
        db.execute(f"UPDATE readings SET {', '.join(name + ' = ?' for name in members)} WHERE seq = ?", (*members.values(), seq))

    def sign(self, rows: Sequence[Reading], make: Callable[[Sequence[Reading], int], Envelope]) -> tuple[str, list[Reading]]:
        """Signs readings together, with the next nonce of the first meter. The command is on disk when this returns."""
        with self._transaction() as db:
            db.execute("DELETE FROM commands WHERE identity NOT IN (SELECT command FROM readings WHERE fate = 'sent')")
            lane = "m/" + rows[0].meter
            db.execute("INSERT INTO lanes VALUES (?, 1) ON CONFLICT DO UPDATE SET nonce = nonce + 1", (lane,))
            nonce = db.execute("SELECT nonce FROM lanes WHERE lane = ?", (lane,)).fetchone()[0]
            envelope = make(rows, nonce)
            db.execute("INSERT INTO commands VALUES (?, ?)", (envelope.identity, envelope.json()))
            for row, identity in zip(rows, reading_identities(envelope)):
                self._set(db, row.seq, {"fate": SENT, "nonce": nonce, "identity": identity, "command": envelope.identity})
        return envelope.json(), [self.reading(row.seq) for row in rows]

    def requeue(self, seq: int, **members: Any) -> None:
        """Returns a reading to the queue, to be signed again. Its signed bytes must be unable to take effect."""
        self.update(seq, fate=STORED, command=None, **members)

    def has_lane(self, lane: str) -> bool:
        return self._db.execute("SELECT 1 FROM lanes WHERE lane = ?", (lane,)).fetchone() is not None

    def set_nonce(self, lane: str, last: int) -> None:
        """Sets the last nonce of a lane, as the cluster has reported it."""
        with self._transaction() as db:
            db.execute("INSERT OR REPLACE INTO lanes VALUES (?, ?)", (lane, last))

    def raise_nonces(self, last: Mapping[str, int]) -> None:
        """Raises lanes to the last nonces in the cluster."""
        with self._transaction() as db:
            db.executemany("INSERT INTO lanes VALUES (?, ?) ON CONFLICT DO UPDATE SET nonce = MAX(nonce, excluded.nonce)", list(last.items()))

    def correct_clock(self, cluster_now_ms: int) -> None:
        """Corrects the clock, and the times that it gave to readings not sent yet."""
        self.clock.correct(cluster_now_ms)
        with self._transaction() as db:
            self._track_clock(db)
            now = self.clock.correction_ms
            db.execute("UPDATE OR IGNORE readings SET measured_at = measured_at + ? - correction, correction = ? "
                       "WHERE fate = 'stored' AND correction IS NOT NULL", (now, now))
            db.execute("INSERT OR REPLACE INTO facts VALUES ('correction_ms', ?)", (str(now),))

    def fact(self, name: str) -> str | None:
        row = self._db.execute("SELECT value FROM facts WHERE name = ?", (name,)).fetchone()
        return row and row[0]

    def bind(self, cluster: str, key: str) -> None:
        """Binds the outbox to one cluster at the first use. A new key of the provider starts with new lanes."""
        if self._is_e62c18a4() and self.fact("cluster") != cluster:
            self._copy.unlink(missing_ok=True)
            self._db.execute("VACUUM INTO ?", (str(self._copy),))
        with self._transaction() as db:
            if self._is_e62c18a4():
                self._migrate(cluster)
            db.executemany("INSERT OR IGNORE INTO facts VALUES (?, ?)", [("cluster", cluster), ("key", key)])
            if self.fact("cluster") != cluster:
                undo = f"; if it was migrated with a wrong genesis, start with its copy {self._copy}" if self._copy.exists() else ""
                raise Error(f"this outbox belongs to cluster {self.fact('cluster')}, not {cluster}{undo}")
            if self.fact("key") != key:
                db.execute("DELETE FROM lanes")
                db.execute("UPDATE facts SET value = ? WHERE name = 'key'", (key,))

    def _migrate(self, cluster: str) -> None:
        """Carries an outbox of v0.1.0 into a new cluster, within the transaction of bind.

        Readings in doubt are signed again. None is paid twice: the new cluster refuses all up to the meter's last credited one.
        """
        former = self.fact("cluster")
        self._stamp()
        self._db.execute("UPDATE readings SET envelope = NULL")
        if former == cluster:  # the old library has sent to this cluster. It noted no leaf of acceptance, so assume the latest one
            self._db.execute("UPDATE readings SET accepted_leaf = COALESCE(leaf, ?) WHERE number IS NOT NULL", (_MAX_TREE,))
            return
        for row in self.readings("number IS NOT NULL"):
            numbers = {"number": row.number, "leaf": row.leaf, "settlement": row.settlement}
            self._set(self._db, row.seq, {**dict.fromkeys(numbers), "former": _compact({"cluster": former, **numbers})})
        self._db.execute("UPDATE readings SET fate = 'stored', nonce = NULL, identity = NULL, command = NULL, "
                         "detail = '', recovery = '', code = '', skewed = 0 WHERE fate IN ('stored', 'sent')")
        for statement in ("DELETE FROM commands", "DELETE FROM lanes", "DELETE FROM facts WHERE name = 'cluster'"):
            self._db.execute(statement)

    def recoveries(self) -> list[tuple[str, int]]:
        """The recoveries that led to the era in which the readings have their progress."""
        return [(era, kept) for era, kept in json.loads(self.fact("recoveries") or "[]")]

    def enter_era(self, recoveries: Sequence[tuple[str, int]]) -> None:
        """Takes back all progress that rests on lost leaves. A new era uses their numbers again, and those of lost readings."""
        differing = set(self.recoveries()) ^ set(recoveries)
        if not differing:
            return
        kept = min(leaves for _, leaves in differing)
        with self._transaction() as db:
            db.execute("UPDATE readings SET fate = 'settled', final = 0 WHERE settlement IS NOT NULL")  # its release may be lost
            db.execute("UPDATE readings SET fate = 'accepted', leaf = NULL, settlement = NULL, net = NULL, final = 0, detail = '' "
                       "WHERE CAST(leaf AS INTEGER) >= ?", (kept,))
            db.execute("UPDATE readings SET fate = 'stored', number = NULL, accepted_leaf = NULL, detail = 'lost in a recovery' "
                       "WHERE fate = 'accepted' AND accepted_leaf >= ?", (kept,))
            db.execute("INSERT OR REPLACE INTO facts VALUES ('recoveries', ?)", (_compact(list(recoveries)),))

    def prune(self, before_ms: int) -> int:
        """Deletes finished readings that were measured before a time."""
        with self._transaction() as db:
            return db.execute(f"DELETE FROM readings WHERE measured_at < ? AND ({self._former} IS NOT NULL OR "
                              "fate = 'refused' OR final AND fate IN ('closed', 'released'))", (before_ms,)).rowcount

    # Deprecated

    def unsign(self, seq: int, **members: Any) -> None:
        """Deprecated: use requeue."""
        self.requeue(seq, **members)

    def knows_lane(self, lane: str) -> bool:
        """Deprecated: use has_lane."""
        return self.has_lane(lane)

    def belong(self, cluster: str, key: str) -> None:
        """Deprecated: use bind. With the cluster that it has, an outbox of v0.1.0 stays ready for its migration."""
        if not (self._is_e62c18a4() and self.fact("cluster") == cluster):
            self.bind(cluster, key)


# --------------------------------------------------------------------------
# Gateway: sends readings from the outbox and reads their progress

# Temporary refusals, for example a limit, a missing registration or a pause. The reading waits.
_WAITS = {"LimitExceeded", "NotFound", "UnknownKey", "KeyRevoked", "Unauthorized", "Paused", "ProviderInactive",
          "InvalidTransition", "InsufficientFunds", "WrongEra", "WrongCluster", "Expired", "NotActivated"}
_FOLLOWED = "(fate IN ('accepted', 'settled') OR fate IN ('closed', 'released') AND NOT final) AND former IS NULL"
LONGEST_METER_PAUSE_S = 60.0
MAX_SKEWED = 5


class Gateway:
    """Connects the outbox of one key to the cluster."""

    def __init__(self, outbox: str, genesis: Genesis, key: Key, urls: Sequence[str] | None = None, *,
                 clock: Clock | None = None, timeout: float = _Default(10), era: str | None = None, via: Sequence[str] | None = None):
        """Client describes urls and via. The file beside the outbox whose name ends in .chain keeps the policy chain.

        era is deprecated and has no effect: the gateway follows the eras that the cluster proves.
        """
        self._lock = open(outbox + ".lock", "w")
        try:
            fcntl.flock(self._lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError as error:
            self._lock.close()
            raise Error(f"another program already sends from {outbox}; stop it first") from error
        self._key, self._genesis = key, genesis
        with contextlib.ExitStack() as on_error:
            on_error.enter_context(self._lock)
            self.outbox = on_error.enter_context(contextlib.closing(Outbox(outbox, clock)))
            self.client = Client(genesis, key, urls, clock=self.outbox.clock, timeout=timeout, via=via, chain_file=outbox + ".chain")
            # With a genesis of v0.1.0 the gateway stores and follows, and its outbox stays ready for the new cluster.
            if not genesis.is_e62c18a4 or self.outbox.fact("cluster") not in (None, genesis.cluster):
                genesis.check_current()
                self.outbox.bind(genesis.cluster, key.id)
            on_error.pop_all()
        self.obstacle: Unavailable | None = None  # why the last send or follow has not reached the cluster
        self._resumed = False
        self._pauses: dict[str, tuple[float, float]] = {}  # meter: end (monotonic) and length of its pause

    def __enter__(self) -> "Gateway":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self.client.close()
        self.outbox.close()
        self._lock.close()

    def send(self, timeout: float = 60.0) -> int:
        """Sends until all readings are accepted or refused, or until the time is over. Returns the number still open.

        Open readings are safe: the next call sends them.
        """
        self._genesis.check_current()
        ends, round_number, self.obstacle = time.monotonic() + timeout, 0, None
        if len(self._current.recoveries) >= len(self.outbox.recoveries()):
            self._enter_era(timeout)  # a genesis file with a new era can open readings again
        while self.outbox.count_open() and time.monotonic() < ends:
            retry_after, self.obstacle = 0.0, None
            try:
                commands = self._next(ends - time.monotonic())
                if commands and self._post(commands):
                    round_number = 0
                    continue
            except Unavailable as error:
                retry_after, self.obstacle = error.retry_after, error
            wait = min(pause_s(round_number, retry_after), max(0.0, ends - time.monotonic()))
            time.sleep(wait)
            round_number += 1
        return self.outbox.count_open()

    def _next(self, timeout: float) -> list[tuple[str, list[Reading]]]:
        """Signs and returns the next commands, with one reading of each meter that is not paused."""
        self._enter_era(timeout)
        now = time.monotonic()
        paused = {meter for meter, (until, _) in self._pauses.items() if until > now}
        ready = []
        for envelope, rows in self.outbox.commands():
            if not self._is_signed(envelope):
                self._give_up(rows)
            elif paused.isdisjoint(row.meter for row in rows):
                ready.append((envelope, rows))
        unsigned = self.outbox.due(paused, MAX_BATCH)
        if not self._resumed and not all(self.outbox.has_lane("m/" + row.meter) for row in unsigned):
            # A new outbox has no nonces and reads them. An old copy gets them with a refusal.
            self.outbox.raise_nonces(self.client.last_nonces(timeout))
            self._resumed = True
            return self._next(timeout)  # the request may have led into a new era
        groups: dict[str, list[Reading]] = {}  # by market, or by meter if the reading was refused before
        for row in unsigned:
            groups.setdefault("m/" + row.meter if row.code or self._current is not self.client else row.market, []).append(row)
        return ready + [self.outbox.sign(rows, self._envelope) for rows in groups.values()]

    def _enter_era(self, timeout: float) -> None:
        """Brings the outbox into the client's era. After a restart the client is in the era of its genesis file, and catches up first."""
        era = len(self.outbox.recoveries())
        if len(self._current.recoveries) < era:
            self.client.history(timeout)
        if len(self._current.recoveries) < era:
            raise Unavailable(f"the outbox is in era {era}, and the nodes that answer are of an earlier one: give the new genesis file")
        self.outbox.enter_era(self._current.recoveries)

    def _give_up(self, rows: Sequence[Reading]) -> None:
        """Ends a command that is damaged, or of an earlier key. Its readings are signed again unless it was accepted."""
        outcome = self.client.outcome(rows[0].command or "")
        if outcome is not None and outcome["accepted"]:
            self._record_accepted(rows, outcome)
            return
        for row in rows:
            self.outbox.requeue(row.seq)

    def _is_signed(self, envelope: str) -> bool:
        """Whether a stored envelope is undamaged, and signed with the present key."""
        with contextlib.suppress(Refused):
            parse_reading(envelope, {self._key.id: self._key.public})
            return True
        return False

    def _envelope(self, rows: Sequence[Reading], nonce: int) -> Envelope:
        now, row = self.outbox.clock.now_ms(), rows[0]
        header = {"cluster": self._genesis.cluster, "era": self._current.era, "lane": "m/" + row.meter, "nonce": nonce, "issued_at": now,
                  "expires_at": now + READING_TTL_MS, "signer": self._key.id, "market": row.market}
        if len(rows) == 1:
            return Envelope.sign(READING_TYPE, reading_payload(
                **header, meter=row.meter, register=int(row.register), measured_at=row.measured_at, clock_sync=row.clock_sync,
                meter_status=row.meter_status), self._key)
        return Envelope.sign(READINGS_TYPE, readings_payload(
            **header, salt=os.urandom(16).hex(),
            readings=[(r.meter, int(r.register), r.measured_at, r.clock_sync, r.meter_status) for r in rows]), self._key)

    def _post(self, commands: Sequence[tuple[str, list[Reading]]]) -> bool:
        """Sends commands and records the results. Returns whether any reading has made progress."""
        lines = self.client.post_batch([envelope for envelope, _ in commands])
        return any([self._record_result(rows, line) for (_, rows), line in zip(commands, lines)])

    def _record_result(self, rows: Sequence[Reading], line: Mapping[str, Any]) -> bool:
        outcome = line.get("outcome")
        if outcome is None:
            refused = Refused.of_problem(line.get("problem") or {"code": "Unavailable"})
            if refused.code in ("NonceReplay", "Expired", "WrongEra") or refused.code not in _CODES:
                # These bytes may have taken effect before: read the outcome.
                outcome = self.client.outcome(rows[0].command or "")
        if outcome is not None:
            if outcome["accepted"]:
                self._record_accepted(rows, outcome)
                return True
            refused = Refused.of_problem({**outcome, "logged": True})
        if refused.code == "WrongEra" and "era" in refused.fields and self._current.follows(refused.fields["era"]):
            for row in rows:  # signed again, for the new era
                self.outbox.requeue(row.seq)
            return True
        if len(rows) == 1:
            return self._refused(rows[0], refused, outcome)
        if refused.code == "Unavailable":
            return False  # unknown or temporary: send the same bytes again
        if refused.code == "RateLimited":
            for row in rows:
                self._refused(row, refused)
            return False
        self._separate(rows, refused)
        return True

    def _record_accepted(self, rows: Sequence[Reading], outcome: Mapping[str, Any]) -> None:
        """Records the result of each reading in an accepted command. Some of them may be refused.

        One transaction has all results: the positions in an outcome count all readings of the command.
        """
        if len(rows) == 1:
            self.outbox.update_all([self._accepted(rows[0], outcome["result"]["number"], outcome)])
            return
        refused = {position for kind in outcome.get("refused", []) for position in kind["positions"]}
        accepted = [row for position, row in enumerate(rows) if position not in refused]
        first = int(outcome["result"]["first"].partition("/")[2]) if accepted else 0
        updates = [self._accepted(row, str(number), outcome) for number, row in enumerate(accepted, first)]
        for kind in outcome.get("refused", []):
            record = self._unpriced if kind.get("reason") == "priced_until" else self._separated
            updates += record([rows[position] for position in kind["positions"]], Refused.of_problem(kind))
        self.outbox.update_all(updates)

    def _separate(self, rows: Sequence[Reading], refused: Refused) -> None:
        """Signs each of these readings by itself next time. Then the cluster's answer has all details."""
        if "last_nonce" in refused.fields:
            self.outbox.set_nonce("m/" + rows[0].meter, int(refused.fields["last_nonce"]))
        self.outbox.update_all(self._separated(rows, refused))

    @staticmethod
    def _separated(rows: Sequence[Reading], refused: Refused) -> list[tuple[int, dict[str, Any]]]:
        reason = {"code": refused.code, "detail": _cause_of(refused), "recovery": refused.recovery}
        return [(row.seq, {"fate": STORED, "command": None, **reason}) for row in rows]

    @staticmethod
    def _unpriced(rows: Sequence[Reading], refused: Refused) -> list[tuple[int, dict[str, Any]]]:
        """Marks the oldest of these readings as waiting for its price. The others can still share a signature.

        The cluster has accepted their times, so earlier refusals for the clock no longer count against them.
        """
        oldest = min(rows, key=lambda row: row.measured_at)
        end = f": the market has prices until {_utc(int(refused.fields['max']))}" if "max" in refused.fields else ""
        queued = {"fate": STORED, "command": None, "skewed": 0, "code": "", "detail": "", "recovery": ""}
        return [(row.seq, {**queued, "code": refused.code, "detail": _AWAITS_PRICE + end} if row is oldest else queued) for row in rows]

    def _accepted(self, row: Reading, number: str, outcome: Mapping[str, Any], identity: str | None = None) -> tuple[int, dict[str, Any]]:
        self._pauses.pop(row.meter, None)
        return row.seq, {"fate": ACCEPTED, "number": number, "accepted_leaf": int(outcome.get("leaf", _MAX_TREE)),
                         "identity": identity or row.identity, "command": None, "detail": "", "recovery": "", "code": ""}

    def _refused(self, row: Reading, refused: Refused, outcome: Mapping[str, Any] | None = None) -> bool:
        reason = {"code": refused.code, "detail": _cause_of(refused), "recovery": refused.recovery}
        if refused.code not in _CODES:  # not final. Without an outcome the signed bytes can still take effect, and are sent again
            self._pause(row.meter)
            (self.outbox.update if outcome is None else self.outbox.requeue)(row.seq, **reason)
            return False
        if refused.code in ("TimestampSkew", "Expired") and "now" in refused.fields:
            return self._skewed(row, refused, reason)
        if "last_nonce" in refused.fields:  # NonceReplay, or a nonce that is too high
            self.outbox.set_nonce("m/" + row.meter, int(refused.fields["last_nonce"]))
            self.outbox.requeue(row.seq, **reason)
            return True
        if refused.code in ("Unavailable", "RateLimited"):
            if "retry_after_s" in refused.fields:  # more readings of this meter than the cluster takes
                wait = min(float(refused.fields["retry_after_s"]), LONGEST_METER_PAUSE_S)
                self._pauses[row.meter] = (time.monotonic() + wait, 0.25)
            return False  # unknown or temporary: send the same bytes again
        if outcome is not None and refused.code == "SettlementConflict" and refused.fields.get("reason") == "duplicate":
            same = self._same_reading(row, refused.fields["number"])
            if same is not None:
                self.outbox.update_all([self._accepted(row, same["number"], outcome, same["identity"])])
                return True
        if refused.fields.get("limit") == "priced_until":
            self._pause(row.meter)
            self.outbox.update_all(self._unpriced([row], refused))
            return False
        if refused.code in _WAITS or refused.fields.get("reason") == "not_own_meter":  # not registered yet
            self._pause(row.meter)
            self.outbox.requeue(row.seq, **reason)
            return False
        self.outbox.update(row.seq, fate=REFUSED, command=None, **reason)
        return True

    def _skewed(self, row: Reading, refused: Refused, reason: Mapping[str, str]) -> bool:
        """Corrects the clock and signs again. If the time is wrong again, the clock of the meter is wrong."""
        confirmed = self._current.confirms_time(int(refused.fields["now"]))
        self.outbox.requeue(row.seq, skewed=row.skewed + 1, **reason)
        if confirmed:
            self.outbox.correct_clock(int(refused.fields["now"]))
        measured_at = self.outbox.reading(row.seq).measured_at  # moved, if this clock gave it
        ahead = "measured_at" in refused.fields and measured_at > self.outbox.clock.now_ms() + int(refused.fields["skew_ms"])
        if ahead or row.skewed >= MAX_SKEWED:
            self.outbox.update(row.seq, fate=REFUSED)
        return True

    def _pause(self, meter: str) -> None:
        _, before = self._pauses.get(meter, (0.0, 0.25))
        length = min(before * 2, LONGEST_METER_PAUSE_S)
        self._pauses[meter] = (time.monotonic() + length * random.uniform(0.5, 1.0), length)

    def _same_reading(self, row: Reading, number: str) -> dict[str, Any] | None:
        """The accepted reading of this meter and time, if its register is the same. Needed after the loss of the disk."""
        try:
            known = self.client.get(f"/v1/readings/{row.market}/{number}")
        except Refused as refused:
            if refused.code not in _CODES:
                raise Unavailable(str(refused)) from refused
            return None
        same = (known.get("meter"), known.get("measured_at"), known.get("register")) == (row.meter, row.measured_at, row.register)
        return known if same else None

    def follow(self, timeout: float = 30.0) -> int:
        """Reads the progress of accepted readings. Returns the number of unfinished ones."""
        ends, self.obstacle = time.monotonic() + timeout, None
        try:
            self._enter_era(timeout)
            while not self._follow_in_era(ends):
                self._enter_era(timeout)
        except Unavailable as error:
            self.obstacle = error  # the next call continues
        return len(self.outbox.readings(_FOLLOWED))

    def _follow_in_era(self, ends: float) -> bool:
        """Returns False if a node of a new era answers: the number of a reading may belong to another one there."""
        era, updates = self._current.era, []
        try:
            for row in self.outbox.readings(_FOLLOWED):
                if time.monotonic() > ends:
                    break
                progress = self._read_progress(row, max(1.0, ends - time.monotonic()))
                if self._current.era != era:
                    break
                updates.append((row.seq, progress))
        except Refused:
            if self._current.era == era:
                raise
        finally:
            self.outbox.update_all(updates)
        return self._current.era == era

    def _read_progress(self, row: Reading, timeout: float) -> dict[str, Any]:
        known: dict[str, Any] = {}
        settlement = row.settlement
        if settlement is None:
            state = self.client.get(f"/v1/readings/{row.market}/{row.number}", timeout)
            receipt = state.get("receipt")
            if receipt is None:  # pending, or waiting for an earlier one
                return {"detail": state["status"]}
            if state["status"] != "settled":
                detail = state["status"] + (f": {state['reason']}" if state.get("reason") else "")
                return {"fate": CLOSED, "leaf": receipt["leaf"], "detail": detail, "final": int(receipt["final"])}
            settlement = receipt["body"]["settlement"]
            known = {"leaf": receipt["leaf"], "settlement": settlement, "net": receipt["body"]["net"]}
        state = self.client.get(f"/v1/settlements/{row.market}/{settlement}", timeout)
        fate = {"released": RELEASED, "rehearsal": CLOSED}.get(state["status"], SETTLED)
        # An open dispute holds a part of the money, also after the release of the rest.
        final = state["receipts"][-1]["final"] and not state.get("disputes")
        return {**known, "fate": fate, "detail": _settlement_detail(state), "final": int(final)}

    def receipt(self, seq: int, timeout: float = 40.0) -> tuple[bytes, Receipt]:
        """Fetches the receipt of a closed reading and checks that it belongs to this reading."""
        row = self.outbox.reading(seq)
        if row.former:
            raise Error(f"reading {seq} is {_former_place(row.former)}, whose archive has its receipt: "
                        f"tallyvault receipt get --archive MIGRATION {row.former['leaf'] or 'LEAF'}")
        if row.leaf is None:
            raise Error(f"reading {seq} is {row.fate}: it has a receipt when it is closed or settled")
        file = self.client.get_bytes(f"/v1/receipts/{row.leaf}.tlog-proof", timeout, wait="final")
        receipt = verify_proof(self.client.history(), file)
        if not receipt.proves_reading(row.identity or ""):
            raise EvidenceError(LEAF, f"the receipt at leaf {row.leaf} does not belong to reading {row.number} of {row.meter}")
        return file, receipt

    def position(self) -> dict[str, Any]:
        """Where the money of the provider is now, next to the settled readings of this outbox and their net.

        unknown lists unreleased settlements of the provider that include no reading of this outbox.
        """
        return self._summary("position")

    def _summary(self, route: str) -> dict[str, Any]:
        provider = self.client.get("/v1/keys", key=self._key.id)["keys"][0]["principal"]
        lines, query = [], {"limit": 1000}
        while True:
            page = self.client.get(f"/v1/providers/{provider}/{route}", **query)
            lines += page["lines"]
            if not page.get("next"):
                break
            query["after"] = page["next"]
        known = {(row.market, row.settlement): row for row in self.outbox.readings("settlement IS NOT NULL")}
        paid = [row for row in known.values() if row.detail.partition(",")[0] in ("held", "released")]
        return {
            "provider": provider, "totals": page["totals"], "readings": len(paid), "net": str(sum(int(row.net or 0) for row in paid)),
            "unknown": [f"{line['market']}/{line['number']}" for line in lines if (line["market"], line["number"]) not in known],
        }

    # Deprecated

    def statement(self) -> dict[str, Any]:
        """Deprecated: use position."""
        return self._summary("statement")

    @property
    def _current(self) -> Any:
        """The client, or the parts that a replacement for it lacks if that was written for v0.1.0."""
        return self.client if hasattr(self.client, "recoveries") else _NO_ERAS


def _former_place(former: Mapping[str, str | None]) -> str:
    """The numbers of a reading in the cluster before a migration."""
    numbers = ", ".join(f"{name} {former[name]}" for name in ("number", "settlement", "leaf") if former[name])
    return f"{numbers} of the former cluster {former['cluster']}"


def _settlement_detail(state: Mapping[str, Any]) -> str:
    """Where the money of a settlement is, and what disputes concern or have refunded."""
    disputed = ", disputed" if state.get("disputes") else ""
    return state["status"] + disputed + (f", {state['refunded']} refunded" if state.get("refunded") else "")


def _cause_of(refused: Refused) -> str:
    values = ", ".join(f"{name} {value}" for name, value in refused.fields.items())
    return (refused.cause or refused.detail) + (f" ({values})" if values else "")


# --------------------------------------------------------------------------
# Commands


def _time(text: str) -> int:
    """Parses unix milliseconds, or RFC 3339 with an offset."""
    if re.fullmatch(r"[0-9]{1,15}", text):
        return int(text)
    import datetime
    stated = datetime.datetime.fromisoformat(re.sub("[Zz]$", "+00:00", text))
    if stated.tzinfo is None:
        raise Error(f"{text} has no offset: append Z or an offset such as +10:00")
    return int(stated.timestamp() * 1000)


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description="Meter readings for a Tallyvault committee.",
                                     epilog="Exit status: 0 done, 1 refused, 2 usage, 3 some readings are still open.")
    verbs = parser.add_subparsers(dest="verb", required=True, metavar="VERB")

    def verb(name: str, help: str, *, outbox: bool = False, cluster: bool = False, hidden: bool = False) -> argparse.ArgumentParser:
        added = verbs.add_parser(name, description=help, **({} if hidden else {"help": help}))
        if outbox:
            added.add_argument("--outbox", default="outbox.db", metavar="FILE", help="the sqlite outbox (default: outbox.db)")
        if cluster:
            _cluster_flags(added)
        return added

    add = verb("add", "store measurements; without --meter, JSON lines from standard input", outbox=True)
    add.add_argument("--market", default="energy")
    add.add_argument("--meter")
    add.add_argument("--register", type=int, help="value of the register, in the meter's smallest unit")
    add.add_argument("--measured-at", type=_time, metavar="TIME", help="unix ms or RFC 3339 (default: now)")
    send = verb("send", "send stored readings until all are accepted or refused", outbox=True, cluster=True)
    send.add_argument("--for", dest="seconds", type=float, default=60.0, metavar="SECONDS", help="time limit (default: 60)")
    follow = verb("follow", "read the progress of accepted readings", outbox=True, cluster=True)
    follow.add_argument("--for", dest="seconds", type=float, default=30.0, metavar="SECONDS", help="time limit (default: 30)")
    follow.add_argument("--until-done", action="store_true", help="wait until all readings are final")
    run = verb("run", "send and follow until stopped", outbox=True, cluster=True)
    run.add_argument("--every", type=float, default=10.0, metavar="SECONDS", help="pause between two rounds (default: 10)")
    show = verb("show", "list readings with their progress (column fate)", outbox=True)
    show.add_argument("--json", action="store_true", help="JSON lines")
    retry = verb("retry", "send a refused reading again, after its cause was removed", outbox=True)
    retry.add_argument("seq", type=int)
    prune = verb("prune", "delete finished readings", outbox=True)
    prune.add_argument("--before", type=_time, required=True, metavar="TIME", help="measured before this")
    receipt = verb("receipt", "fetch and verify the receipt of a reading", outbox=True, cluster=True)
    receipt.add_argument("seq", type=int)
    receipt.add_argument("--out", required=True, metavar="FILE", help="name for the receipt file")
    receipt.add_argument("--chain", metavar="FILE", help="name for the policy chain, which verify needs after a change of the committee")
    position = verb("position", "compare the provider's money with this outbox", outbox=True, cluster=True)
    position.add_argument("--json", action="store_true")
    statement = verb("statement", "deprecated: use position", outbox=True, cluster=True, hidden=True)
    statement.add_argument("--json", action="store_true")
    verify = verb("verify", "verify receipt files, without a network")
    verify.add_argument("--genesis", metavar="FILE")
    verify.add_argument("--genesis-hash", metavar="HEX", help="its SHA-256, if you got it from another source")
    verify.add_argument("--chain", metavar="FILE", help="the policy chain, if the committee has changed")
    verify.add_argument("--policy", metavar="FILE", help="a policy to trust, instead of a genesis")
    verify.add_argument("files", nargs="+", metavar="FILE")
    tokens = verb("token", "print a token for reading the API, valid for five minutes")
    tokens.add_argument("--genesis", required=True, metavar="FILE")
    tokens.add_argument("--key", required=True, metavar="FILE")
    get = verb("get", "read the API as the owner of a key, e.g. get /v1/meters", cluster=True)
    get.add_argument("--chain", metavar="FILE", help="a file that keeps the policy chain, so that the next call knows the committee")
    get.add_argument("path")
    return parser


def _cluster_flags(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--genesis", required=True, metavar="FILE", help="the cluster's signed genesis")
    parser.add_argument("--genesis-hash", metavar="HEX", help="its SHA-256, if you got it from another source")
    parser.add_argument("--key", required=True, metavar="FILE", help="the provider's key file")
    parser.add_argument("--node", action="append", metavar="URL", help="https URL of a node, repeatable (default: follow the committee)")
    parser.add_argument("--via", action="append", metavar="URL", help="https URL of a current node, if all known ones were replaced; repeatable")


def _gateway(args: argparse.Namespace, clock: Clock) -> Gateway:
    return Gateway(args.outbox, Genesis.load(args.genesis, args.genesis_hash), Key.load(args.key), args.node, clock=clock, via=args.via)


def _measurement_in(line: bytes | str, number: int, market: str) -> tuple[str, str, int, int | None, str, str]:
    """Parses a measurement from a line of JSON."""
    try:
        m = _json(line, parse_float=decimal.Decimal)  # a float would round a large register
        at = m.get("measured_at")
        return (m.get("market", market), _string(m["meter"]), _register(m["register"]), at if at is None else _time(str(at)),
                m.get("clock_sync", "ntp"), m.get("meter_status", "ok"))
    except KeyError as error:
        raise Error(f"line {number}: {error} is missing") from error
    except Error as error:
        raise Error(f"line {number}: {error}") from error
    except (ValueError, TypeError, AttributeError, ArithmeticError) as error:
        raise Error(f'line {number}: it must be like {{"meter": ..., "register": ..., "measured_at": ...}}: {error}') from error


def _arrivals(descriptor: int) -> Iterator[dict[int, bytes]]:
    """Yields the lines that have arrived together, by number and without blank ones. The last line needs no line break."""
    count, rest = 0, b""
    while chunk := os.read(descriptor, 64 << 10):
        *lines, rest = (rest + chunk).split(b"\n")
        yield {number: line for number, line in enumerate(lines, count + 1) if line.strip()}
        count += len(lines)
    if rest.strip():
        yield {count + 1: rest}


def _store_lines(outbox: Outbox, lines: Mapping[int, bytes], market: str) -> list[int]:
    """Stores the good lines with one sync, and then reports the others. Returns the numbers of the readings."""
    rows, errors, seqs = {}, {}, []
    for number, line in lines.items():
        try:
            rows[number] = _measurement_in(line, number, market)
        except Error as error:
            errors[number] = str(error)
    for number, result in zip(rows, outbox.add_each(rows.values())):
        if isinstance(result, Error):
            errors[number] = f"line {number}: {result}"
        else:
            seqs.append(result)
    for number in sorted(errors):
        _log(f"error: {errors[number]}")
    return seqs


def _add_arriving(args: argparse.Namespace, clock: Clock) -> int:
    """Stores the lines of a pipe or terminal as they arrive, until its end or Ctrl-C."""
    received = stored = last_seq = 0
    with contextlib.closing(Outbox(args.outbox, clock)) as outbox, contextlib.suppress(KeyboardInterrupt):
        for lines in _arrivals(sys.stdin.fileno()):
            received += len(lines)
            if seqs := _store_lines(outbox, lines, args.market):
                stored += len(seqs)
                last_seq = seqs[-1]
    _log_stored(stored, last_seq)
    return 0 if stored == received else 1


def _add(args: argparse.Namespace, clock: Clock) -> int:
    if args.meter is not None:
        if args.register is None:
            raise Error("--register is missing")
        rows = [(args.market, args.meter, args.register, args.measured_at, "ntp", "ok")]
    elif sys.stdin.seekable() and not sys.stdin.isatty():  # a file has an end, so it can be stored all or none
        rows = [_measurement_in(line, number, args.market) for number, line in enumerate(sys.stdin, 1) if line.strip()]
    else:
        return _add_arriving(args, clock)
    with contextlib.closing(Outbox(args.outbox, clock)) as outbox:
        seqs = outbox.add_all(rows)
    _log_stored(len(seqs), seqs[-1] if seqs else 0)
    return 0


def _log_stored(count: int, last_seq: int) -> None:
    _log(f"stored {count}" + (f": reading {last_seq}" if count == 1 else ""))


def _send(args: argparse.Namespace, clock: Clock) -> int:
    with _gateway(args, clock) as gateway:
        left = gateway.send(args.seconds)
        _log_obstacle(gateway)
        _log_price_waits(gateway.outbox)
        _log(f"{left} still open")
        return 3 if left else 0


def _follow(args: argparse.Namespace, clock: Clock) -> int:
    ends = time.monotonic() + args.seconds
    with _gateway(args, clock) as gateway:
        left = gateway.follow(args.seconds)
        while args.until_done and left and time.monotonic() < ends:
            time.sleep(1)
            left = gateway.follow(max(1.0, ends - time.monotonic()))
        _log_obstacle(gateway)
        unsent = gateway.outbox.count_open()
        _log(f"{left} not final yet" + (f", {unsent} still to be sent" if unsent else ""))
        return 3 if (left or unsent) and args.until_done else 0


def _run(args: argparse.Namespace, clock: Clock) -> int:
    with _gateway(args, clock) as gateway:
        logged: set[tuple[str, str]] = set()
        while True:
            try:
                for work in (gateway.send, gateway.follow):
                    work(args.every)
                    _log_obstacle(gateway)
                logged = _log_price_waits(gateway.outbox, logged)
                if not gateway.obstacle:
                    gateway.client.get("/v1/reader", args.every)  # an idle gateway also learns of a change of the committee
            except Refused as refused:
                _log(f"{refused} {refused.recovery}")
            except Unavailable as error:
                _log(f"no answer: {error}")
            time.sleep(args.every)


def _log_obstacle(gateway: Gateway) -> None:
    if gateway.obstacle:
        _log(f"no answer: {gateway.obstacle}")


def _log_price_waits(outbox: Outbox, logged: Iterable[tuple[str, str]] = ()) -> set[tuple[str, str]]:
    """Names each wait for prices that is not logged yet, and returns all of them."""
    waits = {(row.market, row.detail): row for row in outbox.unpriced().values()}
    for row in waits.values():
        if (row.market, row.detail) not in logged:
            _log(f"market {row.market}: {outbox.count_open_since(row)} held since {_utc(row.measured_at)}; the oldest {row.detail}")
    return set(waits)


def _show(args: argparse.Namespace, clock: Clock) -> int:
    outbox = Outbox(args.outbox, clock)
    rows = outbox.readings()
    outbox.close()
    for row in rows:
        if args.json:
            members = dataclasses.asdict(row)
            members.update(final=bool(row.final), done=row.done)
            hidden = ("command", "accepted_leaf", "correction", "skewed", "envelope", *(() if row.former else ("former",)))
            print(_compact({name: value for name, value in members.items() if name not in hidden}))
            continue
        fate = row.fate + (", final" if row.final else "")
        words = [row.detail, row.recovery, f"net {row.net}" if row.net else "", f"({_former_place(row.former)})" if row.former else ""]
        number = f"number {row.number}" if row.number else ""
        print("  ".join([f"{row.seq:>6}", f"{row.meter:<20}", f"{row.register:>14}", _utc(row.measured_at), f"{fate:<16}",
                         f"{number:<14}", " ".join(filter(None, words))]).rstrip())
    return 0


def _retry(args: argparse.Namespace, clock: Clock) -> int:
    outbox = Outbox(args.outbox, clock)
    row = outbox.reading(args.seq)
    if row.fate != REFUSED:
        raise Error(f"reading {row.seq} is {row.fate}, not refused")
    outbox.requeue(row.seq, skewed=0, detail="", recovery="", code="")
    outbox.close()
    return 0


def _prune(args: argparse.Namespace, clock: Clock) -> int:
    outbox = Outbox(args.outbox, clock)
    _log(f"deleted {outbox.prune(args.before)}")
    outbox.close()
    return 0


def _receipt(args: argparse.Namespace, clock: Clock) -> int:
    with _gateway(args, clock) as gateway:
        file, receipt = gateway.receipt(args.seq)
        chain = gateway.client.get("/v1/policy", format="json")["chain"] if args.chain else ""
    with open(args.out, "wb") as out:
        out.write(file)
    if args.chain:
        with open(args.chain, "w", encoding="utf-8") as out:
            out.write(chain)
    _print_receipt(args.out, receipt)
    return 0


def _position(args: argparse.Namespace, clock: Clock) -> int:
    with _gateway(args, clock) as gateway:
        summary = gateway.statement() if args.verb == "statement" else gateway.position()
    if args.json:
        print(_compact(summary))
        return 0
    print(summary["provider"] + ": " + ", ".join(f"{name.replace('_', ' ')} {amount}" for name, amount in summary["totals"].items()))
    print(f"this outbox: {summary['readings']} readings paid for, net {summary['net']}, which " + (
        "agrees" if summary["net"] == summary["totals"]["credited"] else
        "differs: run follow first; readings of other outboxes and deleted ones are missing here"))
    if summary["unknown"]:
        print("settlements without a reading in this outbox: " + ", ".join(summary["unknown"]))
    return 0


def _verify(args: argparse.Namespace, clock: Clock) -> int:
    if (args.genesis is None) == (args.policy is None):
        raise Error("give either --genesis or --policy")
    if args.policy:
        verifier: PolicyFile | History = PolicyFile(_read_file(args.policy, _MAX_POLICY).decode(errors="surrogateescape"))
    else:
        chain = _CHAIN_HEADER
        if args.chain:
            chain = _chain_in(_read_file(args.chain, _MAX_CHAIN))
        verifier = History(Genesis.load(args.genesis, args.genesis_hash), chain)
    refused = 0
    for name in args.files:
        try:
            _print_receipt(name, verify_proof(verifier, _read_file(name, _MAX_FILE)))
        except EvidenceError as error:
            refused += 1
            print(f"{name}: REFUSED: {error}")
    return 1 if refused else 0


def _chain_in(file: bytes) -> bytes:
    """The policy chain in a file: the file itself, or the member chain of the JSON that /v1/policy returns."""
    with contextlib.suppress(ValueError, KeyError, TypeError):
        return _string(_json(file)["chain"]).encode()
    return file


def _print_receipt(name: str, receipt: Receipt) -> None:
    try:
        body = receipt.body
    except ValueError as error:
        raise EvidenceError(LEAF, str(error)) from error
    print(f"{name}: verified, leaf {receipt.index} of {receipt.checkpoint.size}, cosigned by {', '.join(receipt.cosigners)}")
    if body is not None:
        print("  " + receipt.leaf.decode())


def _token(args: argparse.Namespace, clock: Clock) -> int:
    print(token(Key.load(args.key), Genesis.load(args.genesis).cluster, clock.now_ms() / 1000))
    return 0


def _get(args: argparse.Namespace, clock: Clock) -> int:
    client = Client(Genesis.load(args.genesis, args.genesis_hash), Key.load(args.key), args.node, clock=clock, via=args.via, chain_file=args.chain)
    sys.stdout.write(client.get_bytes(args.path).decode())
    client.close()
    return 0


def _log(text: str) -> None:
    print(text, file=sys.stderr)


_VERBS = {"add": _add, "send": _send, "follow": _follow, "run": _run, "show": _show, "retry": _retry, "prune": _prune,
          "receipt": _receipt, "position": _position, "statement": _position, "verify": _verify, "token": _token, "get": _get}


def main(arguments: Sequence[str] | None = None, clock: Clock | None = None) -> int:
    """Runs one command. Tests pass a wrong clock."""
    args = _parser().parse_args(arguments)
    try:
        return _VERBS[args.verb](args, clock or Clock())
    except Refused as refused:
        _log(f"refused: {refused}" + (f"\n{refused.recovery}" if refused.recovery else ""))
        return 1
    except Unavailable as error:
        _log(f"no answer: {error}")
        return 3
    except (Error, OSError, sqlite3.Error) as error:
        _log(f"error: {error}")
        return 1
    except KeyboardInterrupt:
        return 0


# --------------------------------------------------------------------------
# Deprecated: names and arguments of release v0.1.0. Its methods are at the ends of their classes, under the same mark.

ERA_ZERO = FIRST_ERA

# A client of v0.1.0 has one era, believes the time of one node, and gets one reading in each command.
_NO_ERAS = types.SimpleNamespace(era=FIRST_ERA, recoveries=(), follows=lambda era: False, confirms_time=lambda stated_ms: True)


def verifies(public: bytes, message: bytes, signature: bytes) -> bool:
    """Deprecated: use is_valid_signature."""
    return is_valid_signature(public, message, signature)


def open_reading(text: bytes | str, keys: Mapping[str, bytes]) -> dict[str, Any]:
    """Deprecated: use parse_reading, which also reads commands with many readings."""
    if Envelope.parse(text).payload_type != READING_TYPE:
        raise Refused("MalformedPayload", "not a command with one reading")
    return parse_reading(text, keys)


def _committee_policy(text: str) -> Policy:
    """Policy.parse: the policy of a committee, in the one text that Policy.lines gives it, after any comments."""
    file = PolicyFile(text)
    policy = Policy(*next(iter(file.logs.items()), ("", b"")), tuple(file.witnesses.values()), file.groups.get("committee", (0, []))[0])
    if re.sub(r"\A(#.*\n)*", "", text) != "\n".join([*policy.lines(), ""]):
        raise EvidenceError(POLICY, "not the policy of a committee alone: read it with PolicyFile")
    try:
        policy.check()
    except ValueError as error:
        raise EvidenceError(POLICY, str(error)) from error
    return policy


def _cites_one(receipt: Receipt) -> bool:
    """Receipt.is_about: whether a receipt of readings has only one."""
    body = receipt.body or {}
    return body["kind"] == "reading" or body["readings"]["count"] == "1"


def _verifier_of(judge: Callable[[bytes], tuple[Checkpoint, list[str]]]) -> Any:
    """verify_proof with a function. History.verify stands for its History, which also knows the lost leaves."""
    owner = getattr(judge, "__self__", None)
    return owner if isinstance(owner, History) and judge == owner.verify else types.SimpleNamespace(verify=judge)


def _with_command(db: sqlite3.Connection, members: Mapping[str, Any]) -> dict[str, Any]:
    """Outbox.update with the member envelope: stores it as the command of the reading."""
    others = dict(members)
    text = others.pop("envelope")
    command = text and Envelope.parse(text).identity
    if command:
        db.execute("INSERT OR IGNORE INTO commands VALUES (?, ?)", (command, text))
    return {"command": command, **others}


def _with_old_order(init: Callable[..., None]) -> Callable[..., None]:
    """Reading with 21 arguments: they are those of v0.1.0, which has envelope in place of command, and no accepted_leaf."""
    names = [{"command": "envelope"}.get(field.name, field.name) for field in dataclasses.fields(Reading) if field.name != "accepted_leaf"]

    @functools.wraps(init)
    def either(self: Reading, *values: Any, **named: Any) -> None:
        if len(values) + len(named) == 21:
            values, named = (), dict(zip(names, values), **named)
        init(self, *values, **named)

    setattr(either, "deprecated_arguments", ["self", *names[:21]])  # a dataclass has no place for an overload
    return either


Reading.__init__ = _with_old_order(Reading.__init__)


if __name__ == "__main__":
    sys.exit(main())
