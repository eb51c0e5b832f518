"""Tests of how clients follow the committee, with the nodes of test_members.py. Time passes only while a client sleeps."""

from __future__ import annotations

import contextlib
import copy
import json
import pathlib
import tempfile
import time
import unittest
from typing import Any
from unittest import mock

import tallyvault as tv
from tallyvault_api import ApiClient
from test_members import Chain, Member, encode, key_of
from test_releases import run
from test_tallyvault import GENESIS, vectors

KEY = key_of("sunny")
POLICY = "/v1/policy"
BATCH = "/v1/commands:batch"


class WithMembers(unittest.TestCase):
    """The founders are a, b and c."""

    def setUp(self) -> None:
        self.stack = contextlib.ExitStack()
        self.addCleanup(self.stack.close)
        self.now = 0.0
        self.stack.enter_context(mock.patch.object(time, "monotonic", lambda: self.now))
        self.stack.enter_context(mock.patch.object(time, "sleep", self.wait))
        self.directory = pathlib.Path(self.stack.enter_context(tempfile.TemporaryDirectory()))
        self.file = self.directory / "chain"
        self.all = [self.stack.enter_context(Member(name)) for name in "abcdef"]
        self.a, self.b, self.c, self.d, self.e, self.f = self.all
        self.chain = Chain(self.all[:3])
        self.chain.publish()

    def wait(self, seconds: float) -> None:
        self.now += seconds

    def files(self) -> list[pathlib.Path]:
        return [file for file in self.directory.iterdir() if file.suffix != ".pins"]

    def client(self, *urls: str, **options: Any) -> ApiClient:
        return self.stack.enter_context(ApiClient(self.chain.genesis, KEY, urls, **options))

    def replace(self, old: Member, new: Member) -> None:
        self.chain.replace(old, new)
        self.chain.publish()
        old.stop()

    def replace_all(self) -> None:
        for old, new in zip(self.all[:3], self.all[3:]):
            self.replace(old, new)

    def send_no_hints(self) -> None:
        for member in self.all:
            member.hint = None

    def answering(self, client: tv.Client) -> str:
        """The node that answers in one round."""
        return json.loads(tv.Client.get_bytes(client, "/v1/reader", 0))["node"]


class Hints(WithMembers):
    def test_a_running_client_outlives_all_founders(self) -> None:
        client = self.client()
        for old, new, answering in ((self.a, self.d, "b"), (self.b, self.e, "c"), (self.c, self.f, "d")):
            self.replace(old, new)
            self.assertEqual(answering, self.answering(client))
        self.assertCountEqual([self.d.url, self.e.url, self.f.url], [node.url for node in client._current_nodes()])
        self.answering(client)
        self.assertEqual(3, sum(member.count(POLICY) for member in self.all))

    def test_the_answer_of_a_node_that_proves_its_own_replacement_does_not_count(self) -> None:
        client = self.client()
        self.assertEqual("a", self.answering(client))
        self.chain.replace(self.a, self.d)
        self.chain.publish(*self.all)
        self.assertEqual("b", self.answering(client))

    def test_a_new_node_at_the_address_of_the_old_one(self) -> None:
        client = self.client()
        self.answering(client)
        self.d.url = self.a.url
        self.chain.replace(self.a, self.d)
        client.committee.learn(self.chain.text.encode())
        self.assertEqual("b", self.answering(client))  # the old node still has the port
        self.assertEqual(1, self.a.count("/v1/reader"))
        self.a.name = "d"
        self.b.stop()
        self.c.stop()
        self.assertEqual("d", self.answering(client))

    def test_a_false_hint_costs_one_request_in_five_seconds(self) -> None:
        client = self.client()
        self.a.hint = 7
        for seconds, requests in ((0, 1), (4.9, 1), (0.2, 2)):
            self.wait(seconds)
            self.assertEqual(("a", requests), (self.answering(client), self.a.count(POLICY)))

    def test_a_hint_that_is_no_number_is_ignored(self) -> None:
        for self.a.hint in ("-1", "1.5", "many", "9" * 5000, ""):
            self.assertEqual(("a", 0), (self.answering(self.client()), self.a.count(POLICY)))

    def test_a_bad_chain_changes_nothing(self) -> None:
        shorter = self.chain.text
        fork = copy.copy(self.chain)  # the keys of former members can sign it
        fork.replace(self.b, self.e)
        fork.replace(self.c, self.f)
        self.replace(self.c, self.d)
        client = self.client(chain_file=str(self.file))
        known = client.history()
        longer = copy.copy(self.chain)
        longer.replace(self.b, self.e)
        forged = longer.text[:-9] + "AAAAAAA=\n"
        self.a.hint = 2
        for self.a.chain in (shorter, fork.text, forged, vectors("chain.json")["chain"], "\ud800", None, 5):
            self.wait(5)
            requests = self.a.count(POLICY)
            self.assertEqual(("a", requests + 1), (self.answering(client), self.a.count(POLICY)))
            self.assertIs(known, client.committee.history)
            self.assertEqual(known.chain, self.file.read_bytes())
        self.assertRaisesRegex(tv.Error, f"contradicts a proven change.*{self.file}", client.committee.learn, fork.text.encode())

    def test_given_addresses_stay_and_a_replaced_node_does_not_count(self) -> None:
        client = self.client(self.a.url, self.c.url, via=[self.d.url], chain_file=str(self.file))
        self.assertEqual("a", self.answering(client))
        self.chain.replace(self.c, self.d)
        self.chain.publish()
        self.assertEqual("a", self.answering(client))
        self.assertEqual(self.chain.text, self.file.read_text())
        self.a.stop()
        with self.assertRaisesRegex(tv.Unavailable, "not in the committee$"):
            self.answering(client)
        self.assertEqual(([], [], 0), (self.b.requests, self.d.requests, self.c.count("/v1/reader")))

    def test_a_listener_resumes_at_the_same_node(self) -> None:
        def stream() -> tuple[int, bytes]:
            position = self.a.count("/v1/events")
            return 200, b'id: %d\ndata: %d\n\nid: 9\nevent: end\ndata: {"reason":"committee_changed"}\n\n' % (position, position)

        self.a.routes["/v1/events"] = stream
        client = self.client()
        with contextlib.closing(client.events()) as events:
            self.assertEqual(1, next(events))
            self.replace(self.c, self.d)
            self.assertEqual(2, next(events))
        target, headers = self.a.requests[-1]
        self.assertEqual(("/v1/events?after=1", "committee"), (target, headers["Tallyvault-Follow"]))
        self.assertIn(self.d.url, client.committee.history.urls)

    def test_the_stream_of_a_replaced_node_ends(self) -> None:
        self.a.routes["/v1/events"] = lambda: (200, b'id: 1\ndata: "a"\n\nid: 2\ndata: "a"\n\n')
        self.b.routes["/v1/events"] = lambda: (200, b'id: 2\ndata: "b"\n\n')
        client = self.client()
        with contextlib.closing(client.events()) as events:
            self.assertEqual("a", next(events))
            self.chain.replace(self.a, self.d)
            client.committee.learn(self.chain.text.encode())
            self.assertEqual("b", next(events))


class Search(WithMembers):
    def test_a_node_without_hints_leads_to_the_new_members(self) -> None:
        self.send_no_hints()
        self.replace(self.a, self.d)
        self.replace(self.b, self.e)
        self.c.routes["/v1/reader"] = lambda: (503, b"")
        self.assertEqual("d", self.answering(self.client()))

    def test_a_refusal_finds_a_second_node(self) -> None:
        self.send_no_hints()
        self.replace(self.a, self.d)
        self.replace(self.b, self.e)
        envelope = tv.Envelope.sign("any", b"{}", KEY)
        for member in self.all:
            member.routes[BATCH] = lambda: (200, encode({"line": 1, "problem": {"code": "Paused"}}))
            member.routes["/v1/lanes"] = lambda: (200, encode({"index": "1"}))
            member.routes[f"/v1/commands/{envelope.identity}"] = lambda: (404, encode({"code": "NotFound"}))
        self.assertRaisesRegex(tv.Refused, "Paused", self.client().send, envelope)
        self.assertEqual(1, self.d.count(BATCH) + self.e.count(BATCH))

    def test_a_correction_of_the_clock_finds_a_second_node(self) -> None:
        self.send_no_hints()
        self.replace(self.b, self.d)
        self.replace(self.c, self.e)
        client = self.client()
        self.assertRaises(tv.Unavailable, client.confirms_time, 0)
        self.assertFalse(client.confirms_time(0))

    def test_one_address_is_enough(self) -> None:
        self.replace_all()
        self.assertRaisesRegex(tv.Unavailable, "one current node is enough.*via=.*--via", self.answering, self.client())
        self.assertEqual("d", self.answering(self.client(via=[self.f.url])))
        self.assertEqual([f"{POLICY}?format=json"], [target for target, _ in self.f.requests])

    def test_other_services_have_the_old_addresses(self) -> None:
        for old, new, body in zip(self.all[:3], self.all[3:], (b"{}", b"[]", b'{"nodes": [1]}')):
            self.chain.replace(old, new)
            old.routes["/v1/nodes"] = lambda body=body: (200, body)
        self.chain.publish()
        self.assertRaisesRegex(tv.Untrusted, "no signed pins.*--via", self.answering, self.client())
        self.assertEqual("d", self.answering(self.client(via=[self.f.url])))

    def test_via_comes_before_a_second_silent_node(self) -> None:
        self.replace_all()
        client = self.client(via=[self.f.url])
        founders = list(client._current_nodes())
        self.answering(client)
        self.assertEqual({founders[0]}, client._unreachable)

    def test_via_is_trusted_for_nothing(self) -> None:
        for member in self.chain.members:
            member.stop()
        self.f.chain = vectors("chain.json")["chain"]
        client = self.client(via=[self.f.url])
        for seconds, requests in ((0, 1), (4.9, 1), (0.2, 2)):
            self.wait(seconds)
            self.assertRaisesRegex(tv.Unavailable, f"tried: .{self.f.url} policy: chain: step 1", self.answering, client)
            self.assertEqual(requests, len(self.f.requests))
        self.assertNotIn("Authorization", self.f.requests[0][1])

    def test_wrong_via(self) -> None:
        self.assertRaisesRegex(tv.Error, "give a list of URLs", self.client, via=self.a.url)
        for url in ("127.0.0.1:1", "http://127.0.0.1", "https://127.0.0.1:x"):
            self.assertRaisesRegex(tv.Error, "not the https URL", self.client, via=[url])

    def test_commands_leave_a_node_that_is_left_behind(self) -> None:
        self.chain.replace(self.a, self.d)
        self.replace(self.b, self.e)
        self.replace(self.c, self.f)
        self.a.routes[BATCH] = lambda: (200, encode({"line": 1, "problem": {"code": "Unavailable"}}))
        self.d.routes[BATCH] = lambda: (200, encode({"line": 1, "outcome": "d"}))
        client = self.client(via=[self.e.url])
        client.post_batch(["{}"])
        self.assertRaises(tv.Unavailable, client.post_batch, ["{}"])
        self.assertEqual("d", client.post_batch(["{}"])[0]["outcome"])


class Memory(WithMembers):
    def test_a_gateway_needs_one_address_once(self) -> None:
        self.replace_all()
        outbox = str(self.directory / "outbox.db")
        for via in ([self.e.url], None):
            with tv.Gateway(outbox, self.chain.genesis, KEY, via=via) as gateway:
                self.assertEqual("d", self.answering(gateway.client))
        self.assertEqual(self.chain.text, pathlib.Path(outbox + ".chain").read_text())

    def test_the_command_line(self) -> None:
        self.replace_all()
        genesis = self.directory / "genesis.json"
        genesis.write_text(self.chain.genesis.envelope.json())
        words = ["get", "/v1/reader", "--genesis", genesis, "--key", "unread", "--chain", self.file]
        with mock.patch.object(tv.Key, "load", return_value=KEY):
            status, output = run(*words)
            self.assertEqual((3, True), (status, "--via URL" in output))
            self.assertEqual((0, '{"node": "d"}'), run(*words, "--via", self.f.url))
            self.assertEqual((0, '{"node": "d"}'), run(*words))

    def test_an_unusable_file_is_set_aside(self) -> None:
        self.replace(self.c, self.d)
        good = self.chain.text.encode()
        for content in (b"", good[:-1], good.replace(b"index 2", b"index 3"), b"\xff" * 9, b"[]", vectors("chain.json")["chain"].encode()):
            self.file.write_bytes(content)
            client = self.client(chain_file=str(self.file))
            self.assertEqual(0, client.committee.history.changes)
            self.assertEqual("a", self.answering(client))
            self.assertEqual({"chain": good, "chain.unusable": content}, {file.name: file.read_bytes() for file in self.files()})

    def test_an_unwritable_file_is_no_error(self) -> None:
        self.replace(self.c, self.d)
        self.file.mkdir()
        for file in (self.file, self.directory / "missing/chain"):
            self.assertEqual(1, self.client(chain_file=str(file)).history().changes)
        self.assertEqual([self.file], self.files())

    def test_programs_share_a_file(self) -> None:
        late = self.client(chain_file=str(self.file))
        idle = self.client(chain_file=str(self.file))
        self.replace(self.a, self.d)
        shorter = self.chain.text
        self.replace(self.b, self.e)
        self.replace(self.c, self.f)
        self.answering(self.client(via=[self.d.url], chain_file=str(self.file)))
        late.committee.learn(shorter.encode())
        self.assertEqual(self.chain.text, self.file.read_text())
        self.assertEqual("d", self.answering(idle))

    def test_a_later_era_is_entered_only_after_the_old_one_has_stopped(self) -> None:
        self.replace(self.c, self.d)
        self.chain.recover([self.e, self.f])
        self.chain.publish()
        self.file.write_text(self.chain.text)
        client = self.client(chain_file=str(self.file))
        self.assertEqual([self.a.url, self.b.url, self.d.url], client.committee.history.urls)
        self.assertEqual(0, client.history().era_number)
        self.assertEqual(self.chain.text, self.file.read_text())
        self.b.stop()
        self.d.stop()
        self.wait(5)
        self.assertEqual(1, client.history().era_number)
        self.a.stop()
        self.assertEqual("e", self.answering(self.client(chain_file=str(self.file))))

    def test_a_remembered_era_excludes_another_of_its_number(self) -> None:
        eras = vectors("eras.json")
        self.file.write_text(json.dumps({"chain": eras["chain"]}))
        committee = tv.Committee(GENESIS, chain_file=str(self.file))
        self.assertRaisesRegex(tv.Error, "ask the committee", committee.learn, eras["other_chain"].encode())
        self.assertEqual(tv.FIRST_ERA, committee.history.era)
