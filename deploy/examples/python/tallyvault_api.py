"""The whole API of a Tallyvault committee, for the owner of one key. It needs tallyvault.py.

    from tallyvault_api import connect

    with connect("genesis.json", "ann.key") as ann:
        print(ann.get("/v1/treasury/balance"))
        ann.submit("propose", title="Roof repair", destination="provider/sunny", amount=1250)

This file has no list of commands. It reads the JSON Schema of each one from the cluster.
"""

from __future__ import annotations

import contextlib
import http.client
import itertools
import json
import random
import re
import secrets
import time
import urllib.parse
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import tallyvault as tv
from tallyvault import Envelope, Error, Genesis, Key, Refused, Unavailable, _compact

Document = dict[str, Any]

DEFAULT_LANE = "13"  # the command line uses 14 and 15, and oracle agents count up from 0
COMMAND_TTL_MS = 600_000
MAX_SILENCE_S = 25.0  # of a stream; a node sends its position every 10 s
MAX_EVENT_LINE = 1 << 20

_HEADER = ("cluster", "era", "lane", "nonce", "issued_at", "expires_at", "signer")
_DECIMAL_BITS = {"#/$defs/Uint64": 64, "#/$defs/Amount": 128}
_TYPES: dict[str, type | tuple[type, ...]] = {"string": str, "integer": int, "boolean": bool, "array": (list, tuple), "object": Mapping}


class InvalidCommand(Error):
    """A command that does not match its schema. Nothing was signed."""


class OutcomeUnknown(Unavailable):
    """A signed command that may have taken effect. Pass its envelope to ApiClient.send."""

    def __init__(self, envelope: Envelope, cause: Error):
        super().__init__(f"the outcome of command {envelope.identity} is unknown ({cause}): send the same envelope again")
        self.envelope = envelope


def connect(genesis_file: str, key_file: str, urls: Sequence[str] | None = None, *, lane: str = DEFAULT_LANE) -> ApiClient:
    """Returns a client for the owner of a key file. The first request opens a connection."""
    return ApiClient(Genesis.load(genesis_file), Key.load(key_file), urls, lane=lane)


class ApiClient(tv.Client):
    """A Client that also signs commands and follows events. Use it from one thread."""

    def __init__(self, genesis: Genesis, key: Key, urls: Sequence[str] | None = None, *, lane: str = DEFAULT_LANE):
        super().__init__(genesis, key, urls)
        self.key = key
        self.lane = lane
        self._schemas: dict[str, Document] = {}
        self._unknown: dict[str, Envelope] = {}  # the commands of submit without an outcome, by name and fields

    def __enter__(self) -> ApiClient:  # noqa: PYI034 (Python 3.9 has no typing.Self)
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def submit(self, name: str, /, *, timeout: float = 60.0, **fields: Any) -> Document:
        """Signs a command, sends it, and returns its accepted outcome.

        It raises InvalidCommand, Refused, OutcomeUnknown, or Unavailable if nothing can take effect.
        After OutcomeUnknown, the same call on this client sends the same bytes again.
        """
        deadline = time.monotonic() + timeout
        body = self._body(name, fields, deadline)
        call = name + _compact(body)
        while True:
            if call not in self._unknown:
                self._unknown[call] = self._sign(name, body, deadline)
            try:
                return self.send(self._unknown[call], _left(deadline))
            except Refused as refused:
                if refused.code == "WrongEra":
                    self.history(_left(deadline))  # the next command is for the new era
                if refused.code != "NonceReplay" or not _left(deadline):
                    raise
            # Another command has used the nonce, so these bytes can never take effect.
            time.sleep(tv.pause_s(0))

    def sign(self, name: str, /, *, timeout: float = 60.0, **fields: Any) -> Envelope:
        """Signs a command with the lane's next nonce, for a caller who stores it before send."""
        deadline = time.monotonic() + timeout
        return self._sign(name, self._body(name, fields, deadline), deadline)

    def send(self, envelope: Envelope, timeout: float = 60.0) -> Document:
        """Sends a signed command until it is accepted, or raises Refused or OutcomeUnknown. It never signs a command."""
        self.genesis.check_current()
        result = self._confirmed_result(envelope, time.monotonic() + timeout)
        self._unknown = {call: other for call, other in self._unknown.items() if other != envelope}
        if not result.get("accepted"):
            raise Refused.of_problem({"logged": "entry" in result, **result})
        return result

    def receipt(self, leaf: int | str, timeout: float = 60.0) -> tuple[bytes, tv.Receipt]:
        """Waits until a journal leaf is final. Returns its proof file and the verified content."""
        self._lane_state(time.monotonic() + timeout)  # a follower of an older release has a new leaf only after such a read
        file = self.get_bytes(f"/v1/receipts/{leaf}.tlog-proof", timeout, wait="final")
        receipt = tv.verify_proof(self.history(timeout), file)
        if receipt.index != int(leaf):
            raise tv.EvidenceError(tv.INDEX, f"the node sent leaf {receipt.index} instead of {leaf}")
        return file, receipt

    def events(self, timeout: float = 60.0, **query: Any) -> Iterator[Document]:
        """Yields the events of /v1/events. After a break it continues at another node, for up to timeout seconds."""
        era = self.history(timeout).era
        deadline = time.monotonic() + timeout
        failures = 0
        while True:
            try:
                for position, event in self._stream(era, query):
                    query["after"] = position
                    if event is not None:
                        yield event
                    deadline = time.monotonic() + timeout
                    failures = 0
            except Unavailable as error:
                if not _left(deadline):
                    raise
                self._next_node()
                time.sleep(tv.pause_s(failures, error.retry_after))
                failures += 1

    def _stream(self, era: str, query: Document) -> Iterator[tuple[str, Document | None]]:
        """Yields the blocks of one connection, and raises Unavailable at its end."""
        self.get("/v1/reader", 0)  # finds a working node, and corrects the clock for the token
        if self.era != era:
            raise Error("the cluster has entered a new era, which uses the numbers of lost leaves again: choose a new position")
        node = self._node()
        try:
            with contextlib.closing(node._connect()) as connection:
                connection.sock.settimeout(MAX_SILENCE_S)
                connection.request("GET", "/v1/events?" + urllib.parse.urlencode(query), headers=self._headers())
                response = connection.getresponse()
                if response.status != 200:
                    raise _stream_error(tv._answer(response))
                yield from _blocks(response)
        except (OSError, ValueError, http.client.HTTPException) as error:
            raise Unavailable(f"{node.url}: {error}") from error
        raise Unavailable(f"{node.url}: the stream of events ended")

    def _schema(self, name: str, deadline: float) -> Document:
        unknown = InvalidCommand(f"the cluster has no command {name!r}: /reference on any node lists the commands")
        if not re.fullmatch(r"[a-z]+(_[a-z]+)*", name):
            raise unknown
        if name not in self._schemas:
            try:
                self._schemas[name] = self.get(f"/v1/schemas/{name.title().replace('_', '')}Payload", _left(deadline))
            except Refused as refused:
                if refused.code == "NotFound":
                    raise unknown from None
                raise
        return self._schemas[name]

    def _body(self, name: str, fields: Document, deadline: float) -> Document:
        """Checks the caller's fields, and returns them as the payload has them."""
        self.genesis.check_current()
        schema = self._schema(name, deadline)
        if "nonce" not in schema["properties"]:
            raise InvalidCommand(f"{name} is a multisig command, which several admins sign: see tallyvault command --help")
        own = {field: shape for field, shape in schema["properties"].items() if field not in (*_HEADER, "salt")}
        if "quality" in own:
            fields = {"quality": {"clock_sync": "ntp", "meter_status": "ok"}, **fields}
        if "proof" in own and isinstance(fields.get("public_key"), Key):
            fields = {**fields, **self._possession(fields["public_key"], deadline)}
        return _encode_object(fields, {**schema, "properties": own}, name)

    def _possession(self, key: Key, deadline: float) -> Document:
        """Returns a new public key with the proof that the caller has its private key."""
        owner = self.get("/v1/reader", _left(deadline))
        claim = {"cluster": self.genesis.cluster, "principal": owner["principal"], "role": owner["role"], "key": key.public.hex()}
        proof = key.sign(tv.pae(_payload_type("possession"), _compact(claim).encode()))
        return {"public_key": key.public.hex(), "proof": proof.hex()}

    def _lane_state(self, deadline: float) -> Document:
        return self.get("/v1/lanes", _left(deadline), key=self.key.id, lane=self.lane, consistency="linearizable")

    def _sign(self, name: str, body: Document, deadline: float) -> Envelope:
        last_nonce = int(self._lane_state(deadline)["lanes"][0]["last_nonce"])
        now = self.clock.now_ms()
        header = {
            "cluster": self.genesis.cluster,
            "era": self.era,
            "lane": self.lane,
            "nonce": str(last_nonce + 1),
            "issued_at": now,
            # Without the random part, equal payments of two programs in one millisecond would be one command.
            "expires_at": now + COMMAND_TTL_MS - random.randrange(COMMAND_TTL_MS // 100),
            "signer": self.key.id,
        }
        if "salt" in self._schemas[name]["properties"]:
            header["salt"] = secrets.token_hex(16)
        return Envelope.sign(_payload_type(name), _compact({**header, **body}).encode(), self.key)

    def _confirmed_result(self, envelope: Envelope, deadline: float) -> Document:
        """Returns an outcome or a problem. A refusal needs two nodes: a Byzantine one could provoke a second payment."""
        stated_by: dict[str, set[str]] = {}
        for attempt in itertools.count():
            node = self._node()
            obstacle = Unavailable("no second node has confirmed the refusal")
            try:
                result = self._post(envelope, deadline)
                if result.get("accepted") and not result.get("refused"):
                    return result
                nodes = stated_by.setdefault(_refusals_in(result), set())
                nodes.add(node.url)
                if len(nodes) >= min(2, len(self._nodes)):
                    return result
            except Unavailable as error:
                obstacle = error
            except (Refused, ValueError) as error:  # a failed request says nothing about the command
                obstacle = Unavailable(str(error))
            if self._node() is node:
                self._next_node()
            pause = tv.pause_s(attempt // len(self._nodes), obstacle.retry_after)
            if pause > _left(deadline):
                break
            time.sleep(pause)
        raise OutcomeUnknown(envelope, obstacle)

    def _post(self, envelope: Envelope, deadline: float) -> Document:
        """Returns one node's outcome or problem. Raises Unavailable if that decides nothing."""
        (line,) = self.post_batch([envelope.json()])
        result: Document = line.get("outcome") or line.get("problem") or {}
        code = result.get("code")
        if code in ("Unavailable", "RateLimited"):
            raise Unavailable(str(Refused.of_problem(result)), float(result.get("fields", {}).get("retry_after_s", 0)))
        if not result.get("accepted"):  # an earlier attempt may have succeeded, so the log decides
            result = self._logged(envelope, deadline) or result
        if "entry" not in result and code not in tv._CODES:
            raise Unavailable(f"a refusal with the unknown code {code}")
        if "entry" in result and result.get("id") != envelope.identity:
            raise Unavailable("a node sent the outcome of another command")
        return result

    def _logged(self, envelope: Envelope, deadline: float) -> Document | None:
        """Reads an outcome from a node that has applied all that the leader has."""
        index = self._lane_state(deadline)["index"]
        try:
            return self.get(f"/v1/commands/{envelope.identity}", _left(deadline), min_index=index)
        except Refused as refused:
            if refused.code == "NotFound":
                return None
            raise


def _left(deadline: float) -> float:
    return max(0.0, deadline - time.monotonic())


def _payload_type(name: str) -> str:
    return f"application/vnd.tallyvault.{name}.v1+json"


def _refusals_in(result: Document) -> str:
    """The refusal of a command or of its readings, in a form that is equal on all nodes."""
    readings = [(kind["code"], kind["positions"]) for kind in result.get("refused", [])]
    return _compact([result.get("code"), readings])


def _stream_error(response: tv.Answer) -> Error:
    if response.status == 429 or response.status >= 500:
        return Unavailable(str(response.problem()), response.retry_after)
    return response.problem()


def _blocks(response: http.client.HTTPResponse) -> Iterator[tuple[str, Document | None]]:
    """Parses server-sent events. A block without data has only a position."""
    block: dict[str, str] = {}
    while (line := response.readline(MAX_EVENT_LINE)).endswith(b"\n"):
        if line.strip():
            field, _, value = line.decode().strip().partition(": ")
            block[field] = value
            continue
        if "id" in block and block.get("event") != "end":
            yield block["id"], json.loads(block.get("data", "null"))
        block = {}


def _encode(value: Any, schema: Document, path: str) -> Any:
    """Checks a value against its schema, and writes large integers as decimal strings."""
    if "$ref" in schema:
        bits = _DECIMAL_BITS[schema["$ref"]]
        if not re.fullmatch(r"0|[1-9][0-9]{0,38}", str(value)) or int(value) >> bits:
            raise InvalidCommand(f"{path} is {value!r}: give a whole number of the smallest unit, from 0 to 2^{bits}-1")
        return str(value)
    kind = schema["type"]
    if not isinstance(value, _TYPES[kind]) or isinstance(value, bool) != (kind == "boolean"):
        raise InvalidCommand(f"{path} is {value!r}: give a value of the type {kind}")
    if "enum" in schema and value not in schema["enum"]:
        raise InvalidCommand(f"{path} is {value!r}: give one of {', '.join(schema['enum'])}")
    if isinstance(value, Mapping):
        return _encode_object(value, schema, path)
    if isinstance(value, (list, tuple)):
        return [_encode(item, schema["items"], f"{path}[{i}]") for i, item in enumerate(value)]
    return value


def _encode_object(value: Mapping[str, Any], schema: Document, path: str) -> Document:
    known = schema["properties"]
    for field in value:
        if field not in known:
            raise InvalidCommand(f"{path} takes no field {field}: its fields are {', '.join(known)}")
    encoded = {}
    for field, shape in known.items():
        if value.get(field) is not None:
            encoded[field] = _encode(value[field], shape, f"{path}.{field}")
        elif field in schema.get("required", []):
            raise InvalidCommand(f"{path} needs the field {field}")
    return encoded
