"""Tests of tallyvault.py with the data and the names of other releases. They use no network."""

from __future__ import annotations

import contextlib
import dataclasses
import io
import itertools
import json
import os
import pathlib
import shutil
import signal
import sqlite3
from typing import Any
from unittest import mock

import tallyvault as tv
from test_tallyvault import GENESIS, KEYS, PUBLIC, VECTORS, Cluster, OnDisk, text, vectors

DATA = pathlib.Path(VECTORS).parent / "testdata"
OLD = DATA / "e62c18a4"
OLD_GENESIS = tv.Genesis.load(OLD / "genesis.json")
NEWER = json.loads((DATA / "newer.json").read_text())
STAGES = ["closed", "released", "closed", "settled", "refused", "accepted", "sent", "sent", "stored", "stored"]
NOW_MS = 1_798_260_000_000  # soon after the outbox of e62c18a4 was written


def run(*words: object) -> tuple[int, str]:
    """Runs a command. Returns its exit status and all its output."""
    with contextlib.redirect_stdout(io.StringIO()) as out, contextlib.redirect_stderr(out):
        return tv.main([str(word) for word in words]), out.getvalue()


class WithGateway(OnDisk):
    def setUp(self) -> None:
        super().setUp()
        self.now, self.cluster = NOW_MS / 1000, Cluster(NOW_MS)

    def gateway(self, genesis: tv.Genesis = GENESIS, **options: Any) -> tv.Gateway:
        gateway = tv.Gateway(self.path, genesis, KEYS["sunny"], clock=self.clock, **options)
        gateway.client = self.cluster
        self.addCleanup(gateway.close)
        return gateway

    def write(self, name: str, content: str) -> pathlib.Path:
        path = pathlib.Path(self.path).with_name(name)
        path.write_text(content, encoding="utf-8")
        path.chmod(0o600)
        return path

    def key_file(self) -> pathlib.Path:
        return self.write("sunny.key", next(key["key_file"] for key in vectors("keys.json")["good"] if key["name"] == "sunny"))

    def sql(self, script: str) -> None:
        with contextlib.closing(sqlite3.connect(self.path)) as db:
            db.executescript(script)

    def stored(self) -> list[tv.Reading]:
        with contextlib.closing(tv.Outbox(self.path)) as outbox:
            return outbox.readings()


class OldEvidence(WithGateway):
    def test_receipts(self) -> None:
        files = sorted(OLD.glob("*.tlog-proof"))
        self.assertEqual(9, len(files))
        for file in files:
            good = file.read_bytes()
            self.assertEqual(file.stem, tv.verify_proof(tv.History(OLD_GENESIS), good).body["kind"])
            self.assertRaises(tv.EvidenceError, tv.verify_proof, tv.History(GENESIS), good)
            for at in range(0, good.rindex(b"\n\n"), 97):
                self.assertRaises(tv.EvidenceError, tv.verify_proof, tv.History(OLD_GENESIS), good[:at] + bytes([good[at] ^ 1]) + good[at + 1:])
        self.assertEqual(0, run("verify", "--genesis", OLD / "genesis.json", *files)[0])

    def test_an_altered_genesis(self) -> None:
        altered = dataclasses.replace(OLD_GENESIS.envelope, payload=OLD_GENESIS.envelope.payload.replace(b'"25"', b'"26"'))
        self.assertRaisesRegex(tv.Error, "not signed", tv.Genesis, altered.json())
        era = vectors("eras.json")["followed_genesis"].split("\n")[1]
        self.assertRaisesRegex(tv.Error, "which has none", tv.Genesis, OLD_GENESIS.envelope.json() + "\n" + era)
        self.assertRaisesRegex(tv.Error, "recovery_key", tv.Genesis, NEWER["bad_genesis"])

    def test_a_replaced_node(self) -> None:
        cases = json.loads((OLD / "replaced.json").read_text(encoding="utf-8"))
        genesis = tv.Genesis(cases["genesis"])
        history = tv.History(genesis, cases["chain"].encode())
        self.assertEqual([(t["from"], t["policy"]) for t in cases["terms"]], [(since, policy.text()) for since, policy in history.terms])
        for case in cases["bad_chains"]:
            self.assertRaises(tv.EvidenceError, tv.History, genesis, case["text"].encode())
        for chain in (cases["chain"], json.dumps({"chain": cases["chain"]})):
            words = ["verify", "--genesis", self.write("genesis", cases["genesis"]), "--chain", self.write("chain", chain)]
            for status, group in enumerate(("receipts", "bad_receipts")):
                for case in cases[group]:
                    self.assertEqual(status, run(*words, self.write("receipt", case["file"]))[0], case["name"])


class NewerEvidence(WithGateway):
    genesis = tv.Genesis(NEWER["genesis"])

    def test_pins(self) -> None:
        self.assertEqual(["ab" * 32], tv.verify_pins(NEWER["pins"], self.genesis.cluster, self.genesis.node_keys, 1)["pins"])
        for name, bad in NEWER["bad_pins"].items():
            with self.subTest(name):
                self.assertRaisesRegex(tv.Error, "^pins: ", tv.verify_pins, bad, self.genesis.cluster, self.genesis.node_keys, 1)

    def test_receipts(self) -> None:
        known, unknown = (tv.verify_proof(self.genesis.policy, NEWER[name].encode()) for name in ("receipt", "unknown_kind"))
        self.assertEqual((True, False, "notice"), (known.proves_reading("cd" * 32), unknown.proves_reading("cd" * 32), unknown.body["kind"]))
        for name, bad in NEWER["bad_receipts"].items():
            status, output = run("verify", "--genesis", self.write("genesis", NEWER["genesis"]), self.write("receipt", bad))
            self.assertEqual((1, True, False), (status, "REFUSED: leaf" in output, "verified" in output), name)

    def test_chains(self) -> None:
        self.assertEqual(["b"], list(tv.History(self.genesis, NEWER["chain"].encode()).node_keys))
        for name, bad in NEWER["bad_chains"].items():
            with self.subTest(name):
                self.assertRaises(tv.EvidenceError, tv.History, self.genesis, bad.encode())


class UnknownRefusals(WithGateway):
    def test_the_reading_waits_and_others_go_on(self) -> None:
        for logged, code in ((True, "OfTomorrow"), (False, "OfTomorrow"), (False, "NotActivated")):
            with self.subTest(logged=logged, code=code):
                self.setUp()
                self.wait_and_go_on(logged, code)

    def wait_and_go_on(self, logged: bool, code: str) -> None:
        apply, tried = self.cluster.apply, []

        def refuse(envelope: str) -> dict[str, Any]:
            if b'"roof-1"' not in tv.Envelope.parse(envelope).payload:
                return apply(envelope)
            tried.append(envelope)
            refusal = Cluster.refusal(code, **({"last_nonce": 0} if code == "OfTomorrow" else {}))
            return {"outcome": {"accepted": False, **refusal}} if logged else {"problem": refusal}

        gateway = self.gateway()
        gateway.outbox.add_all([("energy", meter, n, 1000 + n, "ntp", "ok") for meter in ("roof-1", "roof-2") for n in range(5)])
        now = [0.0]
        with mock.patch("time.monotonic", lambda: now[0]), mock.patch("time.sleep", lambda s: now.append(now.pop() + s)):
            with mock.patch.object(self.cluster, "apply", refuse):
                self.assertEqual(5, gateway.send(600))
            self.assertEqual((["roof-2"] * 5, code), ([r["meter"] for r in self.cluster.readings], gateway.outbox.reading(1).code))
            self.assertTrue(5 < len(tried) < 30, len(tried))
            self.assertEqual(not logged and code == "OfTomorrow", tried[-1] == tried[-2])  # the same bytes while the outcome is unknown
            self.assertEqual(0, gateway.send(600))
        self.assertEqual(10, len(self.cluster.readings))

    def test_the_command_has_taken_effect(self) -> None:
        gateway, apply = self.gateway(), self.cluster.apply
        gateway.outbox.add("energy", "roof-1", 1, 1000)
        self.cluster.apply = lambda envelope: apply(envelope) and self.cluster.problem("OfTomorrow")
        self.assertEqual((0, "1"), (gateway.send(5), gateway.outbox.reading(1).number))

    def test_a_duplicate_cannot_be_read(self) -> None:
        self.cluster.get = mock.Mock(side_effect=tv.Refused("OfTomorrow"))
        gateway = self.gateway()
        row = gateway.outbox.reading(gateway.outbox.add("energy", "roof-1", 1, 1000))
        duplicate = tv.Refused("SettlementConflict", fields={"reason": "duplicate", "number": "1"})
        self.assertRaises(tv.Unavailable, gateway._refused, row, duplicate, {"leaf": "1"})

    def test_a_whole_request(self) -> None:
        for code, error in (("OfTomorrow", tv.Unavailable), ("Unauthorized", tv.Refused)):
            with mock.patch.object(tv.Node, "request", return_value=tv.Answer(403, json.dumps({"code": code}).encode(), 0.0, None)):
                self.assertRaises(error, tv.Client(GENESIS).post_batch, ["{}"])


class Versions(WithGateway):
    def test_a_new_outbox_has_a_stamp(self) -> None:
        outbox = self.gateway().outbox
        self.assertEqual(("1", tv.RELEASE), (outbox.fact("version"), outbox.fact("written_by")))

    def test_a_newer_outbox_is_untouched(self) -> None:
        for name, writer in (("v9.1.0", "release v9.1.0"), ("\x1b[2J", "a newer release")):
            self.sql(f"DROP TABLE IF EXISTS facts; CREATE TABLE facts (name, value); INSERT INTO facts VALUES ('version', '2'), ('written_by', '{name}')")
            before = pathlib.Path(self.path).read_bytes()
            for words in (["show"], ["add", "--meter", "m", "--register", 1], ["send", "--genesis", f"{VECTORS}/genesis.json", "--key", self.key_file()]):
                status, output = run(*words, "--outbox", self.path)
                self.assertEqual((1, before), (status, pathlib.Path(self.path).read_bytes()))
                self.assertIn(f"{self.path} was written by {writer} in format version 2", output)
        self.sql("UPDATE facts SET value = 'x' WHERE name = 'version'")
        self.assertRaisesRegex(tv.Error, "its version is not a number", tv.Outbox, self.path)

    def test_the_log_of_a_killed_newer_release_is_untouched(self) -> None:
        outbox = self.gateway().outbox
        self.sql("UPDATE facts SET value = '2' WHERE name = 'version'")
        copies = [pathlib.Path(shutil.copy(self.path + end, self.path + ".copy" + end)) for end in ("", "-wal")]
        outbox.close()
        before = [copy.read_bytes() for copy in copies]
        self.assertRaisesRegex(tv.Error, "format version 2", tv.Outbox, copies[0])
        self.assertEqual(before, [copy.read_bytes() for copy in copies])

    def test_an_outbox_of_dbe36273_is_unchanged_and_bound(self) -> None:
        before = pathlib.Path(shutil.copy(DATA / "dbe36273/outbox.db", self.path)).read_bytes()
        self.assertEqual(["closed", "released", "stored"], [row.fate for row in self.stored()])
        self.assertRaisesRegex(tv.Error, "belongs to cluster", self.gateway)
        self.assertEqual(before, pathlib.Path(self.path).read_bytes())


class Migration(WithGateway):
    def setUp(self) -> None:
        super().setUp()
        shutil.copy(OLD / "outbox.db", self.path)

    def test_show_changes_no_value(self) -> None:
        def values() -> list[Any]:
            with contextlib.closing(sqlite3.connect(self.path)) as db:
                return [row[:21] for table in ("readings", "lanes", "facts") for row in db.execute(f"SELECT * FROM {table}")]

        before = values()
        rows = [json.loads(line) for line in run("show", "--json", "--outbox", self.path)[1].splitlines()]
        self.assertEqual((STAGES, "3", before), ([row["fate"] for row in rows], rows[1]["number"], values()))

    def test_copy_undoes_a_wrong_genesis(self) -> None:
        before = self.stored()
        with contextlib.closing(tv.Outbox(self.path)) as outbox:
            outbox.bind("wrong", "key")
            self.assertRaisesRegex(tv.Error, "start with its copy .*e62c18a4", outbox.bind, "right", "key")
        with contextlib.closing(tv.Outbox(f"{self.path}.e62c18a4")) as copy:
            self.assertEqual(before, copy.readings())
            copy.bind("right", "key")

    def test_every_stage(self) -> None:
        before, rule = self.stored(), self.cluster.rule
        # The new cluster begins at the last credited readings. For the first meter that is the one in doubt.
        base = {"py-1": before[6].measured_at, "py-2": before[3].measured_at}
        self.cluster.rule = lambda r: Cluster.refusal("SettlementConflict", reason="closed") if r["measured_at"] <= base[r["meter"]] else rule(r)
        gateway = self.gateway()
        self.assertEqual(0, gateway.send(30))
        self.assertEqual([("py-1", "5000"), ("py-2", "3000"), ("py-2", "4000")], sorted((r["meter"], r["register"]) for r in self.cluster.readings))
        after = gateway.outbox.readings()
        self.assertEqual(STAGES[:6] + ["refused", "accepted", "accepted", "accepted"], [row.fate for row in after])
        for old, new in zip(before[:6], after):
            former = old.number and {"cluster": OLD_GENESIS.cluster, "number": old.number, "leaf": old.leaf, "settlement": old.settlement}
            self.assertEqual((dataclasses.replace(old, number=None, leaf=None, settlement=None, former=former), True), (new, new.done))
        self.cluster.get = mock.Mock(return_value={"status": "pending"})
        self.assertEqual((3, 3), (gateway.follow(30), self.cluster.get.call_count))
        self.assertRaisesRegex(tv.Error, "leaf 52 of the former cluster .* --archive MIGRATION 52", gateway.receipt, 2)
        self.assertIn("(number 3, settlement 1, leaf 52 of the former cluster", run("show", "--outbox", self.path)[1])
        gateway.outbox.enter_era([("1-a", 0)])  # a recovery of the new cluster
        self.assertEqual(after[:7], gateway.outbox.readings()[:7])
        self.assertEqual(7, gateway.outbox.prune(NOW_MS))

    def test_it_moves_once(self) -> None:
        self.gateway().close()
        self.assertRaisesRegex(tv.Error, "belongs to cluster", self.gateway, tv.Genesis(NEWER["genesis"]))
        self.assertRaisesRegex(tv.Error, "written by release v0.1.0", self.gateway, OLD_GENESIS)
        self.assertEqual(4, self.gateway().outbox.count_open())

    def test_a_kill_before_each_statement(self) -> None:
        self.gateway().close()
        wanted, connect = self.stored(), sqlite3.connect
        for last in itertools.count():
            shutil.copy(OLD / "outbox.db", self.path)
            if (child := os.fork()) == 0:
                def doomed(*arguments: Any, last: int = last, **options: Any) -> sqlite3.Connection:
                    db, count = connect(*arguments, **options), itertools.count()
                    db.set_trace_callback(lambda _: next(count) == last and os.kill(os.getpid(), signal.SIGKILL))
                    return db

                try:
                    sqlite3.connect = doomed
                    self.gateway()
                finally:
                    os._exit(0)
            killed = os.waitpid(child, 0)[1]
            self.gateway().close()
            self.assertEqual(wanted, self.stored(), last)
            if not killed:
                break
        self.assertGreater(last, 30)

    def test_the_old_genesis_stores_but_does_not_send(self) -> None:
        gateway, refusal = self.gateway(OLD_GENESIS), "written by release v0.1.0. It is not corrupt.*run tallyvault migrate --help"
        gateway.outbox.belong(OLD_GENESIS.cluster, KEYS["sunny"].id)
        gateway.outbox.add("energy", "py-1", 6000, NOW_MS)
        self.assertRaisesRegex(tv.Error, refusal, gateway.send)
        self.assertRaisesRegex(tv.Error, refusal, tv.Client(OLD_GENESIS).post_batch, ["{}"])
        self.assertEqual(STAGES + ["stored"], [row.fate for row in gateway.outbox.readings()])
        gateway.close()
        self.assertEqual((0, 5), (self.gateway().send(30), len(self.cluster.readings)))

    def test_the_old_library_has_sent_to_this_cluster(self) -> None:
        self.sql(f"UPDATE facts SET value = '{GENESIS.cluster}' WHERE name = 'cluster'")
        before, outbox = self.stored(), self.gateway().outbox
        self.assertEqual(before, [dataclasses.replace(row, accepted_leaf=None) for row in outbox.readings()])
        self.assertEqual([row.identity for row in before[6:8]], [tv.Envelope.parse(envelope).identity for envelope, _ in outbox.commands()])
        outbox.enter_era([("1-a", 53)])
        self.assertEqual(["closed", "settled", "closed", "stored", "refused", "stored"], [row.fate for row in outbox.readings()[:6]])


class Deprecated(WithGateway):
    def test_signing(self) -> None:
        self.assertEqual((tv.FIRST_ERA, ["node-a", "node-b", "node-c"]), (tv.ERA_ZERO, list(GENESIS.nodes)))
        key = KEYS["sunny"]
        self.assertEqual([True, False], [tv.verifies(public=key.public, message=m, signature=key.sign(b"a")) for m in (b"a", b"b")])
        commands = {case["payload_type"]: case["envelope"] for case in vectors("commands.json")["good"]}
        self.assertEqual(tv.parse_reading(commands[tv.READING_TYPE], PUBLIC), tv.open_reading(text=commands[tv.READING_TYPE], keys=PUBLIC))
        self.assertRaises(tv.Refused, tv.open_reading, commands[tv.READINGS_TYPE], PUBLIC)

    def test_policy_parse(self) -> None:
        self.assertEqual(GENESIS.policy, tv.Policy.parse(text="# more\n" + text("policy")))
        for case in vectors("policies.json")["bad"]:
            self.assertRaises(tv.EvidenceError, tv.Policy.parse, case["text"])
        self.assertRaisesRegex(tv.EvidenceError, "PolicyFile", tv.Policy.parse, vectors("policies.json")["witnessed"][0]["policy"])

    def test_receipts(self) -> None:
        case = next(case for case in vectors("receipts.json")["good"] if "cited_reading" in case)
        file = case["file"].encode()
        for receipt in (tv.verify_proof(GENESIS.policy.verify, file), tv.verify_proof(judge=lambda note: GENESIS.policy.verify(note), data=file),
                        tv.verify_proof(verifier=GENESIS.policy, data=file)):
            self.assertEqual((True, False), (receipt.is_about(reading_identity=case["cited_reading"]), receipt.is_about("00" * 32)))
        self.assertFalse(tv.verify_proof(tv.Genesis(NEWER["genesis"]).policy, NEWER["receipt"].encode()).is_about("cd" * 32))  # it cites two
        eras = vectors("eras.json")
        self.assertRaises(tv.Lost, tv.verify_proof, tv.History(GENESIS, eras["chain"].encode()).verify, eras["lost_receipts"][0]["file"].encode())

    def test_network(self) -> None:
        self.assertEqual((9.0, 9.0), (tv.pause_s(0, asked=9.0), tv.pause_s(0, retry_after=9.0)))
        url, clock = "https://node-a.example", self.clock
        for node in (tv.Node(url, GENESIS, clock, 7.0), tv.Node(url, GENESIS, clock, timeout=7.0), tv.Node(url, GENESIS, clock=clock, timeout=7.0),
                     tv.Node(url, GENESIS, tv.Committee(GENESIS), clock, 7.0)):
            self.assertEqual((clock, 7.0, GENESIS.node_keys), (node._clock, node._timeout, node._committee.history.node_keys))
            with mock.patch.object(node, "request") as request:
                self.assertIs(request.return_value, node.ask(method="POST", path="/", body=b"b", headers={"a": "b"}))
            request.assert_called_once_with("POST", "/", b"b", {"a": "b"})

    def test_outbox(self) -> None:
        gateway = self.gateway(era=tv.ERA_ZERO)
        outbox = gateway.outbox
        self.assertRaisesRegex(tv.Error, "belongs to cluster", outbox.belong, cluster="other", key="key")
        seq = outbox.add("energy", "roof-1", 1, 1000)
        self.assertFalse(outbox.knows_lane(lane="m/roof-1"))
        (envelope, _), = gateway._next(5)
        self.assertEqual((True, [envelope]), (outbox.knows_lane("m/roof-1"), [row.envelope for row in outbox.readings("envelope IS NOT NULL")]))
        outbox.unsign(seq=seq, detail="why")
        self.assertEqual((tv.STORED, None, "why"), (outbox.reading(seq).fate, outbox.reading(seq).envelope, outbox.reading(seq).detail))
        outbox.update(seq, fate=tv.SENT, envelope=envelope)
        self.assertEqual([envelope], [signed for signed, _ in outbox.commands()])
        outbox.update(seq, fate=tv.REFUSED, envelope=None)
        self.assertIsNone(outbox.reading(seq).envelope)

    def test_the_arguments_of_a_reading(self) -> None:
        first, last = (1, "energy", "roof-1", "5", 1000, "ntp", "ok", None, tv.SENT, 1, "id"), ("why", "do", "Paused", 0, "9", "4", "20")
        for row in (tv.Reading(*first, "signed", "3", *last, 1), tv.Reading(*first, "signed", "3", *last, final=1)):
            self.assertEqual(("signed", None, "3", "why", 1), (row.envelope, row.command, row.number, row.detail, row.final))
        row = tv.Reading(*first, "command", "3", 7, *last, final=1)
        self.assertEqual(("command", 7, "why", "20"), (row.command, row.accepted_leaf, row.detail, row.net))

    def test_a_replaced_client(self) -> None:
        gateway = self.gateway()
        gateway.client = mock.Mock(["post_batch", "last_nonces", "outcome", "get", "close"], wraps=self.cluster)
        self.now += 3000  # a wrong clock
        gateway.outbox.add_all([("energy", meter, 1, 1000, "ntp", "ok") for meter in ("roof-1", "roof-2")])
        self.assertEqual((0, 2, 0), (gateway.send(30), len(self.cluster.readings), self.cluster.together))

    def test_statement(self) -> None:
        pages = {"/v1/keys": {"keys": [{"principal": "sunny"}]},
                 "/v1/providers/sunny/statement": {"totals": {"credited": "0"}, "lines": [{"market": "energy", "number": "4"}]}}
        with mock.patch.object(tv.Client, "get", lambda _, path, **query: pages[path]):
            status, output = run("statement", "--json", "--outbox", self.path, "--genesis", f"{VECTORS}/genesis.json", "--key", self.key_file())
        self.assertEqual((0, {"provider": "sunny", "totals": {"credited": "0"}, "readings": 0, "net": "0", "unknown": ["energy/4"]}), (status, json.loads(output)))
        self.assertNotIn("statement", tv._parser().format_help())
