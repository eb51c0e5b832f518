"""A committee on loopback ports for test_following.py. It signs its own genesis, pins and policy chains."""

from __future__ import annotations

import base64
import contextlib
import hashlib
import http.server
import json
import socket
import ssl
import threading
from typing import Any

import tallyvault as tv
from test_connection import new_tls_key

LEFT = bytes(32)  # the hash of all leaves before a proven one


def key_of(name: str) -> tv.Key:
    return tv.Key(hashlib.sha256(name.encode()).digest())


def encode(value: object) -> bytes:
    return json.dumps(value).encode()


def text64(data: bytes) -> str:
    return base64.b64encode(data).decode()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Member

    def do_GET(self) -> None:
        member = self.server
        member.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path = self.path.partition("?")[0]
        member.requests.append((self.path, dict(self.headers)))
        status, body, *extra = member.respond(path)
        self.send_response_only(status)
        for name, value in {"Content-Length": str(len(body)), **dict(*extra)}.items():
            self.send_header(name, value)
        if member.hint is not None:
            self.send_header("Tallyvault-Policy-Changes", str(member.hint))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET


class Member(http.server.ThreadingHTTPServer):
    """A node. It keeps its port while it is down, and closes each connection then."""

    def __init__(self, name: str):
        super().__init__(("127.0.0.1", 0), Handler)
        self.name = name
        self.url = f"https://127.0.0.1:{self.server_port}"
        self.cluster = ""
        self.chain: object = tv._CHAIN_HEADER.decode()
        self.hint: object = 0  # None for a node of v1.1.1
        self.has_leader = True
        self.is_down = False
        self.routes: dict[str, Any] = {}  # path: a function that returns status and body, and perhaps headers
        self.body = b""  # of the last request
        self.requests: list[tuple[str, dict[str, str]]] = []
        self.sockets: list[ssl.SSLSocket] = []
        self.context, self.pin = new_tls_key()
        threading.Thread(target=self.serve_forever, args=(0.01,)).start()

    def get_request(self) -> tuple[socket.socket, Any]:
        connection, address = super().get_request()
        if self.is_down:
            connection.close()
            raise OSError("down")
        self.sockets.append(self.context.wrap_socket(connection, server_side=True))
        return self.sockets[-1], address

    def handle_error(self, *_: object) -> None:
        """Clients close connections at any time."""

    def respond(self, path: str) -> tuple[Any, ...]:
        if path in self.routes:
            return self.routes[path]()
        if path == "/v1/policy":
            return 200, encode({"chain": self.chain})
        if path == "/v1/nodes":
            pins = {"cluster": self.cluster, "node": self.name, "pins": [self.pin], "issued_at": 0, "expires_at": 1 << 50}
            signed = tv.Envelope.sign(tv.PINS_TYPE, encode(pins), key_of(self.name))
            return 200, encode({"nodes": [{"pins": json.loads(signed.json()), "leader": self.has_leader}]})
        return 200, encode({"node": self.name})

    def count(self, path: str) -> int:
        return sum(target.partition("?")[0] == path for target, _ in self.requests)

    def stop(self) -> None:
        self.is_down = True
        for connection in self.sockets:
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)

    def __exit__(self, *_: object) -> None:
        self.stop()
        self.shutdown()
        self.server_close()

    def row(self) -> dict[str, str]:
        """The member as a genesis, an era file or a receipt lists it. One key serves all purposes."""
        keys = dict.fromkeys(("node_key", "cosigner_key", "recovery_key"), key_of(self.name).public.hex())
        return {"name": self.name, "node": self.name, "api_address": self.url, **keys}


def committee_of(members: list[Member]) -> dict[str, Any]:
    return {"log_key": key_of("log").public.hex(), "cosigners": 2, "nodes": [member.row() for member in members]}


class Chain:
    """A policy chain. Each proven leaf is the last one of its tree, and has a power of two as its index."""

    def __init__(self, founders: list[Member]):
        signed = tv.Envelope.sign(tv.GENESIS_TYPE, encode(committee_of(founders)), *(key_of(member.name) for member in founders))
        self.genesis = tv.Genesis(signed.json())
        self.members = founders
        self.policy = self.genesis.policy
        self.text = tv._CHAIN_HEADER.decode()
        self.changes = 0
        self.index = 1

    def publish(self, *members: Member) -> None:
        """Lets nodes serve this chain; by default its members."""
        for member in members or self.members:
            member.cluster = self.genesis.cluster
            member.chain = self.text
            if member.hint is not None:
                member.hint = self.changes

    def replace(self, old: Member, new: Member) -> None:
        before = self.policy
        cosigners = [*self.members, new]
        self.members = [new if member is old else member for member in self.members]
        self.policy = tv._policy_in(committee_of(self.members), self.genesis.cluster, before.origin)
        self.changes += 1
        self.index *= 2
        change = {"kind": "policy", "change": str(self.changes), "decided": str(self.index), "previous": before.hash.hex(), "policy": self.policy.hash.hex()}
        decided, root = self._proof(encode({**change, "standing": "pending", **committee_of(self.members)}), cosigners)
        transition = {"size": str(self.index + 1), "root": root.hex()}
        self.index *= 2
        effective, _ = self._proof(encode({**change, "standing": "effective", "transition": transition}), cosigners)
        self.text += f"step {len(decided.encode())} {len(effective.encode())}\n{decided}{effective}"

    def recover(self, members: list[Member]) -> None:
        """Begins era 1."""
        self.index *= 2
        content = {
            **committee_of(members), "cluster": self.genesis.cluster, "number": "1", "previous": tv.FIRST_ERA, "created_at": 0,
            "start": {"size": str(self.index)}, "checkpoint": self._note(self.index, LEFT, self.members),
            "recovery_signers": [member.row() for member in self.members],
        }
        era = tv.Envelope.sign(tv.ERA_TYPE, encode(content), *(key_of(member.name) for member in members + self.members)).json()
        self.members = members
        self.policy = tv.Era(era).policy
        self.changes = 0
        leaf = b"\4" + era.encode()
        file, _ = self._proof(leaf, members)
        self.text += f"era {len(file.encode())} 1\n{file}{text64(tv.leaf_hash(leaf))}\n"

    def _proof(self, leaf: bytes, cosigners: list[Member]) -> tuple[str, bytes]:
        root = hashlib.sha256(b"\1" + LEFT + tv.leaf_hash(leaf)).digest()
        note = self._note(self.index + 1, root, cosigners)
        return f"c2sp.org/tlog-proof@v1\nextra {text64(leaf)}\nindex {self.index}\n{text64(LEFT)}\n\n{note}", root

    def _note(self, size: int, root: bytes, cosigners: list[Member]) -> str:
        def line(name: str, algorithm: int, key: tv.Key, signature: bytes) -> str:
            return f"\u2014 {name} {text64(tv._key_hash(name, algorithm, key.public) + signature)}\n"

        text = tv.Checkpoint(self.policy.origin, size, root).text
        note = text + "\n" + line(self.policy.origin, tv._LOG, key_of("log"), key_of("log").sign(text.encode()))
        for member in cosigners:
            key = key_of(member.name)
            signature = bytes(8) + key.sign(f"cosignature/v1\ntime 0\n{text}".encode())
            note += line(f"{self.genesis.cluster}/{member.name}", tv._COSIGNER, key, signature)
        return note
