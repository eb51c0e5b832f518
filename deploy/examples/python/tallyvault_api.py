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
import io
import itertools
import json
import random
import re
import secrets
import time
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import tallyvault as tv
from tallyvault import Envelope, Error, Genesis, Key, Refused, Unavailable, _compact

Document = dict[str, Any]

DEFAULT_LANE = "13"  # the command line uses 14 and 15, and oracle agents count up from 0
COMMAND_TTL_MS = 600_000
MAX_SILENCE_S = 25.0  # of a stream; a node sends its position every 10 s
MAX_EVENT_LINE = 1 << 20
MIN_TIME_MS = 10**11  # in 1973; a smaller time is in seconds

_FILLED_IN = ("cluster", "era", "lane", "nonce", "issued_at", "expires_at", "signer", "salt")
_DECIMAL_BITS = {"#/$defs/Uint64": 64, "#/$defs/Amount": 128}
_TYPES: dict[str, type | tuple[type, ...]] = {"string": str, "integer": int, "boolean": bool, "array": (list, tuple), "object": Mapping}

_READ_TIMEOUT: float = tv._Default(30)
_TIMEOUT: float = tv._Default(60)


class InvalidCommand(Error):
    """A command that does not match its schema. Nothing was signed."""


class OutcomeUnknown(Unavailable):
    """A signed command that may have taken effect. Pass its envelope to ApiClient.send."""

    def __init__(self, envelope: Envelope, cause: Error):
        super().__init__(f"the outcome of command {envelope.identity} is unknown ({cause}): send the same envelope again")
        self.envelope = envelope


class CommandPending(Error):
    """A call that equals a command with an unknown outcome. Nothing was signed or sent."""

    def __init__(self, pending: Envelope):
        super().__init__(
            f"the equal command {pending.identity} has an unknown outcome, so this call signed nothing. "
            "To retry that command, call send(error.pending). "
            "To add a second one, call send(error.pending) until it is accepted or refused, and then repeat this call"
        )
        self.pending = pending  # not "envelope": a handler must not take it for the command of this call


class _CommitteeChanged(Unavailable):
    """The end of a stream at a node that can prove a change of the committee."""


def connect(
    genesis_file: str,
    key_file: str,
    urls: Sequence[str] | None = None,
    *,
    lane: int | str = DEFAULT_LANE,
    via: Sequence[str] | None = None,
    chain_file: str | None = None,
) -> ApiClient:
    """Returns a client for the owner of a key file. The first request opens a connection. Client describes urls, via and chain_file."""
    try:
        genesis = Genesis.load(genesis_file)
    except Refused:
        raise Error(f"{genesis_file} is not a genesis file: give the genesis first, and then the key") from None
    return ApiClient(genesis, Key.load(key_file), urls, lane=lane, via=via, chain_file=chain_file)


class ApiClient(tv.Client):
    """A Client that also signs commands and follows events. Use it from one thread."""

    def __init__(
        self,
        genesis: Genesis,
        key: Key,
        urls: Sequence[str] | None = None,
        *,
        lane: int | str = DEFAULT_LANE,
        via: Sequence[str] | None = None,
        chain_file: str | None = None,
    ):
        if isinstance(urls, str):
            raise Error(f"urls is {urls!r}: give a list of URLs")
        super().__init__(genesis, key, list(urls or []), via=via, chain_file=chain_file)
        self.key = key
        self.lane = str(lane)
        self._schemas: dict[str, Document] = {}
        self._unknown: dict[str, Envelope] = {}  # the sent commands without an outcome, by id
        self._reserved: dict[str, int] = {}  # the nonces of the signed commands without an outcome, by id

    def __enter__(self) -> ApiClient:  # noqa: PYI034 (Python 3.9 has no typing.Self)
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def get_bytes(self, path: str, timeout: float = _READ_TIMEOUT, **query: Any) -> bytes:
        """Reads a response. Unlike in Client, the timeout also interrupts a request; the default only one that stands still."""
        deadline = _deadline(timeout)
        return self._read(_target(path, query), deadline, deadline)

    def submit(self, name: str, /, *, timeout: float = _TIMEOUT, **fields: Any) -> Document:
        """Signs a command, sends it, and returns its accepted outcome.

        It raises InvalidCommand, Refused, OutcomeUnknown, or Unavailable if nothing can take effect.
        After OutcomeUnknown, an equal call raises CommandPending until send has found the outcome.
        """
        deadline = _deadline(timeout)
        body = self._body(name, fields, deadline)
        while True:
            envelope = self._sign(name, body, deadline)
            try:
                return self.send(envelope, _left(deadline))
            except Refused as refused:
                if refused.code == "WrongEra":
                    self.history(_left(deadline))  # the next command is for the new era
                if refused.code != "NonceReplay" or not _left(deadline):
                    raise
            # Another command has used the nonce, so these bytes can never take effect.
            time.sleep(min(tv.pause_s(0), _left(deadline)))

    def sign(self, name: str, /, *, timeout: float = _TIMEOUT, **fields: Any) -> Envelope:
        """Signs a command with the lane's next nonce, for a caller who stores it before send. Send several in the order of signing."""
        deadline = _deadline(timeout)
        return self._sign(name, self._body(name, fields, deadline), deadline)

    def send(self, envelope: Envelope | str | bytes, timeout: float = _TIMEOUT) -> Document:
        """Sends a signed command until it is accepted, or raises Refused or OutcomeUnknown. It never signs a command."""
        deadline = _deadline(timeout)
        self.genesis.check_current()
        envelope = _envelope(envelope)
        self._unknown[envelope.identity] = envelope
        result = self._confirmed_result(envelope, deadline)
        del self._unknown[envelope.identity]
        self._reserved.pop(envelope.identity, None)
        if not result.get("accepted"):
            raise self._refusal(envelope, result)
        return result

    def receipt(self, leaf: int | str, timeout: float = _TIMEOUT) -> tuple[bytes, tv.Receipt]:
        """Waits until a journal leaf is final. Returns its proof file and the verified content."""
        deadline = _deadline(timeout)
        self._lane_state(deadline)  # a follower of an older release has a new leaf only after such a read
        file = self.get_bytes(f"/v1/receipts/{leaf}.tlog-proof", _left(deadline), wait="final")
        receipt = tv.verify_proof(self.history(_left(deadline)), file)
        if receipt.index != int(leaf):
            raise tv.EvidenceError(tv.INDEX, f"the node sent leaf {receipt.index} instead of {leaf}")
        return file, receipt

    def events(self, timeout: float = _TIMEOUT, **query: Any) -> Iterator[Document]:
        """Yields the events of /v1/events. After a break it continues at another node, for up to timeout seconds."""
        deadline = _deadline(timeout)
        era = self.history(timeout).era
        failures = 0
        while True:
            has_worked = False
            try:
                for position, event in self._stream(era, _target("/v1/events", query), deadline):
                    query["after"] = position
                    has_worked = True
                    if event is not None:
                        yield event
            except Unavailable as error:
                if has_worked:
                    deadline = _deadline(timeout)
                    failures = 0
                pause = tv.pause_s(failures, error.retry_after)
                if pause > _left(deadline):
                    raise
                if not isinstance(error, _CommitteeChanged):
                    self._next_node()
                time.sleep(pause)
                failures += 1

    def _stream(self, era: str, target: str, deadline: float) -> Iterator[tuple[str, Document | None]]:
        """Yields the blocks of one connection, and raises Unavailable at its end. The deadline is for connecting."""
        self.get("/v1/reader", _left(deadline))  # finds a working node, and corrects the clock for the token
        if self.era != era:
            raise Error("the cluster has entered a new era, which uses the numbers of lost leaves again: choose a new position")
        listed = self._node()
        node = tv.Node(listed.url, self.genesis, self.committee, self.clock, MAX_SILENCE_S)
        node._limit.deadline = deadline
        with node._as_unavailable():
            connection = node._connect()
        try:
            with contextlib.closing(connection):
                response = connection.begin("GET", target, headers={**self._headers(), "Tallyvault-Follow": "committee"})
                if response.status != 200:
                    raise _stream_error(tv._answer(response))
                node._limit.begin_stream()
                changes = tv._hint(response)
                for block in _blocks(tv._body(response)):
                    listed.follow_hint(changes)  # for each block, because a request for the chain can fail
                    node.check_member()
                    yield block
        except (OSError, ValueError, http.client.HTTPException) as error:
            raise node._failure(error) from error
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
        lane = schema["properties"]["lane"]
        if not re.fullmatch(lane["pattern"], self.lane):
            raise InvalidCommand(f"the lane is {self.lane!r}: give connect a {lane['description']}")
        own = {field: shape for field, shape in schema["properties"].items() if field not in _FILLED_IN}
        if "quality" in own and fields.get("quality") is None:
            fields = {**fields, "quality": {"clock_sync": "ntp", "meter_status": "ok"}}
        if "proof" in own and fields.get("proof") is None:
            if not isinstance(fields.get("public_key"), Key):
                raise InvalidCommand(f"{name}.public_key is not a Key: give Key.load(FILE), or a public key in hex with its proof")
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

    def _next_nonce(self, deadline: float) -> int:
        """Returns a nonce above the lane's last one, and above those of signed commands that can still take effect."""
        last = int(self._lane_state(deadline)["lanes"][0]["last_nonce"])
        self._reserved = {command: nonce for command, nonce in self._reserved.items() if nonce > last}
        return max(self._reserved.values(), default=last) + 1

    def _sign(self, name: str, body: Document, deadline: float) -> Envelope:
        for pending in self._unknown.values():
            if pending.payload_type == _payload_type(name) and _body_of(pending) == body:
                raise CommandPending(pending)
        nonce = self._next_nonce(deadline)
        if not _left(deadline):
            raise Unavailable(f"the timeout ended before {name} was signed: call again")
        now = self.clock.now_ms()
        header = {
            "cluster": self.genesis.cluster,
            "era": self.era,
            "lane": self.lane,
            "nonce": str(nonce),
            "issued_at": now,
            # Without the random part, equal payments of two programs in one millisecond would be one command.
            "expires_at": now + COMMAND_TTL_MS - random.randrange(COMMAND_TTL_MS // 100),
            "signer": self.key.id,
        }
        if "salt" in self._schemas[name]["properties"]:
            header["salt"] = secrets.token_hex(16)
        envelope = Envelope.sign(_payload_type(name), _compact({**header, **body}).encode(), self.key)
        self._reserved[envelope.identity] = nonce
        return envelope

    def _refusal(self, envelope: Envelope, result: Document) -> Refused:
        """Makes an error from a confirmed refusal. Its message has the values behind the cause."""
        problem = {"logged": "entry" in result, **result}
        fields = result.get("fields") or {}
        # Only the signer is sure to find its command in the log.
        if result["code"] == "NonceReplay" and "last_nonce" in fields and envelope.signed_by(self.key.public):
            problem["cause"] = "This command did not take effect and never will: another one has used or passed its nonce."
            problem["recovery"] = "Sign it again, and send the commands of a lane in the order of signing."
            problem["detail"] = ""
        if fields and not problem.get("detail"):
            values = ", ".join(f"{field} {value}" for field, value in fields.items())
            problem["detail"] = f"{problem.get('cause', '')} ({values})"
        return Refused.of_problem(problem)

    def _confirmed_result(self, envelope: Envelope, deadline: float) -> Document:
        """Returns an outcome or a problem. A refusal needs two nodes: a Byzantine one could provoke a second payment."""
        stated_by: dict[tuple[tv.History, str], set[str]] = {}  # a change of the committee voids earlier statements
        for attempt in itertools.count():
            if attempt >= len(self._nodes):
                self._search(deadline)
            node = self._node()
            known = self.committee.history
            obstacle = Unavailable("no second node has confirmed the refusal")
            try:
                result = self._post(envelope, deadline)
                if result.get("accepted") and not result.get("refused"):
                    return result
                nodes = stated_by.setdefault((known, _refusals_in(result)), set())
                nodes.add(node.url)
                if known is self.committee.history and len(nodes) >= min(2, len(self._nodes)):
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
        (line,) = self.post_batch([envelope.json()], deadline=deadline)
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


def _deadline(timeout: float) -> float:
    if not isinstance(timeout, (int, float)) or not timeout >= 0:
        raise Error(f"the timeout is {timeout!r}: give a number of seconds")
    return tv._like(timeout, time.monotonic() + timeout)


def _left(deadline: float) -> float:
    return tv._like(deadline, max(0.0, deadline - time.monotonic()))


def _target(path: str, query: Document) -> str:
    """Checks a path and its parameters, and joins them."""
    if not re.fullmatch(r"/[!-~]*", path) or "#" in path:
        raise Error(f"the path is {path!r}: begin it with /, and percent-encode spaces and other special characters")
    return tv._with_query(path, {name: _parameter(name, value) for name, value in query.items() if value is not None})


def _parameter(name: str, value: object) -> str:
    if not isinstance(value, (str, int)):
        raise Error(f"the parameter {name} is {value!r}: give a string, an integer or a boolean")
    return value if isinstance(value, str) else json.dumps(value)


def _envelope(given: object) -> Envelope:
    """Checks the argument of send."""
    with contextlib.suppress(Refused, ValueError):
        envelope = Envelope.parse(given) if isinstance(given, (str, bytes)) else given
        if isinstance(envelope, Envelope) and isinstance(json.loads(envelope.payload), dict):
            return envelope
    raise InvalidCommand("send got no signed command: give an Envelope, or the text of its json()")


def _body_of(envelope: Envelope) -> Document:
    return {field: value for field, value in json.loads(envelope.payload).items() if field not in _FILLED_IN}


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


def _blocks(body: io.BufferedReader) -> Iterator[tuple[str, Document | None]]:
    """Parses server-sent events. A block without data has only a position."""
    block: dict[str, str] = {}
    while (line := body.readline(MAX_EVENT_LINE)).endswith(b"\n"):
        if line.strip():
            field, _, value = line.decode().strip().partition(": ")
            block[field] = value
            continue
        if block.get("event") == "end":
            end = json.loads(block.get("data", "null"))
            if isinstance(end, dict) and end.get("reason") == "committee_changed":
                raise _CommitteeChanged("the committee has changed")
        elif "id" in block:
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
    if path.endswith(".measured_at") and isinstance(value, int) and 0 < value < MIN_TIME_MS:
        raise InvalidCommand(f"{path} is {value}: give Unix milliseconds, not seconds")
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
