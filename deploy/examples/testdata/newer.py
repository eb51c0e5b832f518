"""Prints newer.json: signed data as a newer release might write it, and data that is signed but malformed."""

from __future__ import annotations

import base64
import hashlib
import json
import os
import sys
from collections.abc import Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "python"))
import tallyvault as tv

MORE = '"added":{"at":1.5,"list":[1e3,null]},'


def key(name: str) -> tv.Key:
    return tv.Key(hashlib.sha256(name.encode()).digest())


def compact(value: object) -> str:
    return json.dumps(value, separators=(",", ":"))


def node(name: str, member: str) -> dict[str, str]:
    return {member: name, "node_key": key(name).public.hex(), "cosigner_key": key(name + " cosigner").public.hex(),
            "recovery_key": key(name + " recovery").public.hex(), "api_address": f"https://{name}.example"}


def genesis(*nodes: dict[str, str]) -> str:
    content = {"nodes": nodes, "cosigners": 1, "log_key": key("log").public.hex()}
    return tv.Envelope.sign(tv.GENESIS_TYPE, compact(content).encode(), *(key(n["name"]) for n in nodes)).json()


GENESIS = tv.Genesis(genesis(node("a", "name")))


def proof(leaf: str, size: int, *cosigners: str) -> tuple[str, bytes]:
    """The receipt file of the last leaf of a tree with 2, 3 or 5 leaves, whose path has one hash; and the root."""
    def b64(data: bytes) -> str:
        return base64.b64encode(data).decode()

    def line(name: str, algorithm: int, signer: tv.Key, signature: bytes) -> str:
        return f"\u2014 {name} {b64(tv._key_hash(name, algorithm, signer.public) + signature)}\n"

    root = hashlib.sha256(b"\1" + bytes(32) + tv.leaf_hash(leaf.encode())).digest()
    text = tv.Checkpoint(GENESIS.origin, size, root).text
    note = text + "\n" + line(GENESIS.origin, 1, key("log"), key("log").sign(text.encode()))
    for name in cosigners:
        signer = key(name + " cosigner")
        note += line(f"{GENESIS.cluster}/{name}", 4, signer, bytes(8) + signer.sign(f"cosignature/v1\ntime 0\n{text}".encode()))
    return f"c2sp.org/tlog-proof@v1\nextra {b64(leaf.encode())}\nindex {size - 1}\n{b64(bytes(32))}\n\n{note}", root


def chain(change: Callable[[str], str]) -> str:
    """A chain in which node b replaces node a, with a change to the text of both receipts."""
    b = node("b", "node")
    witness = tv.Witness("b", GENESIS.cluster + "/b", bytes.fromhex(b["cosigner_key"]), b["api_address"])
    body = {"kind": "policy", "change": "1", "decided": "1", "previous": GENESIS.policy.hash.hex(), "cosigners": 1, "nodes": [b],
            "policy": tv.Policy(GENESIS.origin, GENESIS.policy.log_key, (witness,), 1).hash.hex()}
    decided, root = proof(change(compact({**body, "standing": "pending"})), 2, "a", "b")
    effective, _ = proof(change(compact({**body, "standing": "effective", "transition": {"size": "2", "root": root.hex()}})), 3, "b")
    return f"tallyvault-policy-chain v1\nstep {len(decided.encode())} {len(effective.encode())}\n{decided}{effective}"


def pins(change: Callable[[str], str]) -> str:
    payload = compact({"cluster": GENESIS.cluster, "node": "a", "pins": ["ab" * 32], "issued_at": 1, "expires_at": 2})
    return tv.Envelope.sign(tv.PINS_TYPE, change(payload).encode(), key("a")).json()


def receipt(change: Callable[[str], str]) -> str:
    body = {"kind": "settlement", "at": 1, "net": "5", "readings": {"count": "2", "root": "", "list": [{"identity": "cd" * 32}]}}
    return proof(change(compact(body)), 2, "a")[0]


def cases(make: Callable[[Callable[[str], str]], str], **replacements: tuple[str, str]) -> dict[str, str]:
    return {name: make(lambda text, pair=replacement: text.replace(*pair)) for name, replacement in replacements.items()}


if __name__ == "__main__":
    more = ("{", "{" + MORE)
    print(json.dumps({
        "genesis": GENESIS.envelope.json(),
        "bad_genesis": genesis(node("a", "name"), {name: value for name, value in node("b", "name").items() if name != "recovery_key"}),
        "pins": pins(lambda text: text.replace(*more)),
        "bad_pins": cases(pins, duplicate=("{", '{"node":"a",'), missing=('"issued_at":1,', ""), wrong_type=('"issued_at":1', '"issued_at":"1"'),
                          fraction=('"expires_at":2', '"expires_at":2.0')),
        "receipt": receipt(lambda text: text.replace(*more)),
        "unknown_kind": proof('{"kind":"notice","net":1.5,"readings":[]}', 2, "a")[0],
        "bad_receipts": cases(receipt, duplicate=("{", '{"at":1,'), wrong_type=('"net":"5"', '"net":5'), fraction=('"at":1', '"at":1e0'),
                              inner_type=('"count":"2"', '"count":2')),
        "chain": chain(lambda text: text.replace(*more)),
        "bad_chains": cases(chain, duplicate=('{"kind"', '{"change":"1","kind"'), fraction=('"cosigners":1', '"cosigners":1.0'),
                            no_recovery_key=('"recovery_key"', '"other_key"')),
    }, indent=1))
