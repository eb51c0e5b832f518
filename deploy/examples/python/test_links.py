"""Tests of slow links, packed bodies, saved pins and proxies, with the nodes of test_members.py."""

from __future__ import annotations

import base64
import contextlib
import gzip
import itertools
import os
import selectors
import socket
import socketserver
import ssl
import threading
from typing import Any
from unittest import mock

import tallyvault as tv
import tallyvault_api
from test_connection import new_tls_key
from test_following import BATCH, KEY, WithMembers
from test_members import Member

NODES = "/v1/nodes"
PACKED = {"Content-Encoding": "gzip"}
LONG = bytes(400_000)  # 200 s at the least rate


class SlowLinks(WithMembers):
    def set_rate(self, bytes_a_second: float) -> None:
        """Lets time pass with the bytes."""
        moved = tv._TimeLimit.moved

        def slowly(limit: tv._TimeLimit, count: int) -> None:
            self.wait(count / bytes_a_second)
            moved(limit, count)

        self.stack.enter_context(mock.patch.object(tv._TimeLimit, "moved", slowly))

    def test_an_answer_at_the_least_rate_outlasts_all_timeouts(self) -> None:
        self.a.routes["/long"] = lambda: (200, LONG)
        self.set_rate(2000)
        self.assertEqual(LONG, self.client().get_bytes("/long"))
        self.assertGreater(self.now, 200)
        self.assertEqual([], self.b.requests)

    def test_an_upload_at_the_least_rate_arrives(self) -> None:
        self.set_rate(2000)
        self.client().post_batch(["x" * len(LONG)])
        self.assertEqual(len(LONG) + 1, len(self.a.body))

    def test_only_the_default_timeout_of_a_call_waits_for_an_answer_that_moves(self) -> None:
        self.a.routes["/long"] = lambda: (200, LONG)
        self.set_rate(2000)
        client = self.stack.enter_context(tallyvault_api.ApiClient(self.chain.genesis, KEY))
        with self.assertRaises(tv.Unavailable):
            client.get_bytes("/long", 30)
        self.assertLess(self.now, 40)  # time passes in steps of 8 s
        self.b.routes["/long"] = self.a.routes["/long"]
        self.assertEqual(LONG, client.get_bytes("/long"))

    def test_a_given_deadline_ends_an_upload(self) -> None:
        self.set_rate(2000)
        with self.assertRaises(tv.Unavailable):
            self.client().post_batch(["x" * len(LONG)], deadline=30)
        self.assertLess(self.now, 40)

    def test_a_slower_answer_comes_from_the_next_node(self) -> None:
        self.a.routes["/long"] = lambda: (200, LONG)
        self.set_rate(1000)
        self.assertEqual({"node": "b"}, self.client().get("/long", 100))
        self.assertLess(self.now, 100)  # the whole answer would take 400 s

    def test_a_connection_is_kept_until_it_may_be_dead(self) -> None:
        client = self.client()
        for pause, connections in ((0, 1), (60, 1), (100, 2)):
            self.wait(pause)
            self.assertEqual("a", self.answering(client))
            self.assertEqual(connections, len(self.a.sockets))
        self.a.stop()
        self.a.is_down = False
        self.assertEqual("a", self.answering(client))


class Packing(WithMembers):
    def test_a_packed_answer_is_unpacked(self) -> None:
        self.a.routes["/long"] = lambda: (200, gzip.compress(LONG), PACKED)
        client = self.client()
        self.assertEqual([LONG, LONG], [client.get_bytes("/long"), client.get_bytes("/long")])
        self.assertEqual("gzip", self.a.requests[-1][1]["Accept-Encoding"])
        self.assertEqual(1, len(self.a.sockets))

    def test_bad_answers_are_no_answers(self) -> None:
        whole = gzip.compress(LONG)
        empty_blocks = whole[:10] + b"\0\0\0\xff\xff" * 100_000 + whole[10:]
        self.stack.enter_context(mock.patch.object(tv, "_MAX_ANSWER", len(LONG)))
        for error, answer in (
            ("too long", (200, gzip.compress(LONG + b"."), PACKED)),
            ("cut off", (200, whole[:-4], PACKED)),
            ("padded", (200, empty_blocks, PACKED)),
            ("corrupt", (200, b"plain text", PACKED)),
            ("unknown coding", (200, whole, {"Content-Encoding": "br"})),
        ):
            self.a.routes["/bad"] = lambda answer=answer: answer
            with self.assertRaisesRegex(tv.Unavailable, error):
                tv.Client.get_bytes(self.client(self.a.url), "/bad", 0)

    def test_a_stream_is_unpacked(self) -> None:
        events = b"".join(b'id: %d\nevent: cut\ndata: {"n": %d}\n\n' % (n, n) for n in range(3000))
        self.a.routes["/v1/events"] = lambda: (200, gzip.compress(events), PACKED)
        with contextlib.closing(self.client().events()) as stream:
            self.assertEqual(list(range(3000)), [event["n"] for event in itertools.islice(stream, 3000)])
        self.assertEqual(1, self.a.count(NODES))

    def test_requests_are_packed_only_for_a_node_that_unpacks(self) -> None:
        client, command = self.client(), "x" * 5000
        self.a.routes[BATCH] = lambda: (200, b'{"line": 1}', {"Accept-Encoding": "zstd, gzip"})
        client.post_batch([command])
        client.post_batch([command])
        self.assertEqual(command + "\n", gzip.decompress(self.a.body).decode())
        self.a.routes[BATCH] = lambda: (200, b'{"line": 1}')  # an older release at the same address
        client.post_batch([command])
        self.assertEqual([None, "gzip", "gzip", None], [headers.get("Content-Encoding") for path, headers in self.a.requests if path == BATCH])


class SavedPins(WithMembers):
    def start(self) -> str:
        return self.answering(self.client(chain_file=str(self.file)))

    def test_the_next_start_needs_no_request_for_pins(self) -> None:
        self.assertEqual(["a", "a"], [self.start(), self.start()])
        self.assertEqual(1, self.a.count(NODES))
        self.a.context, self.a.pin = new_tls_key()
        self.assertEqual(["a", "a"], [self.start(), self.start()])
        self.assertEqual(2, self.a.count(NODES))

    def test_saved_pins_are_verified(self) -> None:
        self.start()
        saved = self.directory / "chain.pins"
        forged = saved.read_text().replace('"sig":"', '"sig":"AAAA')
        for requests, content in enumerate((forged, "[1]", '{"a": 7}', "\0"), 2):
            saved.write_text(content)
            self.assertEqual("a", self.start())
            self.assertEqual(requests, self.a.count(NODES))


class Tunnel(socketserver.BaseRequestHandler):
    server: Proxy

    def handle(self) -> None:
        proxy = self.server
        if not proxy.status:  # silent
            while self.request.recv(4096):
                pass
            return
        near = proxy.context.wrap_socket(self.request, server_side=True) if proxy.context else self.request
        with near, socket.create_connection(proxy.member.server_address) as far, selectors.DefaultSelector() as selector:
            proxy.heads.append(near.recv(4096).decode())
            near.sendall(b"HTTP/1.1 %d Proxy\r\n\r\n" % proxy.status)
            selector.register(near, selectors.EVENT_READ, far)
            selector.register(far, selectors.EVENT_READ, near)
            while proxy.status == 200:
                for ready, _ in selector.select():
                    if not (data := ready.fileobj.recv(1 << 16)):
                        return
                    ready.data.sendall(data)


class Proxy(socketserver.ThreadingTCPServer):
    """A proxy that leads every address to one member."""

    daemon_threads = True

    def __init__(self, member: Member, context: ssl.SSLContext | None):
        super().__init__(("127.0.0.1", 0), Tunnel)
        self.member, self.context, self.status = member, context, 200
        self.heads: list[str] = []
        self.address = f"127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=(0.01,)).start()

    def handle_error(self, *_: object) -> None:
        """Clients close connections at any time."""


class Proxies(WithMembers):
    def setUp(self) -> None:
        super().setUp()
        self.is_reachable = False  # node.test without a proxy
        self.dialled: list[str] = []
        dial = tv._dial

        def on_this_machine(host: str, port: int, limit: tv._TimeLimit) -> socket.socket:
            self.dialled.append(host)
            if host != "node.test":
                return dial(host, port, limit)
            if not self.is_reachable:
                raise OSError("no route")
            return dial(*self.a.server_address, limit)

        self.stack.enter_context(mock.patch.object(tv, "_dial", on_this_machine))

    def test_an_unusable_proxy_is_left_out(self) -> None:
        self.is_reachable = True
        self.d.routes[NODES] = lambda: self.a.respond(NODES)
        for prefix, status, member in (("socks5://", 200, self.a), ("https://", 200, self.a), ("", 403, self.a), ("", 502, self.a),
                                       ("", 0, self.a), ("", 200, self.d)):
            proxy = self.proxy(prefix)
            proxy.status, proxy.member = status, member
            client = tv.Client(self.chain.genesis, KEY, ["https://node.test:8443"], timeout=10 if status else 1)
            self.assertEqual({"node": "a"}, client.get("/v1/reader"))
            client.close()
            self.dialled.clear()
            self.assertEqual({"node": "a"}, client.get("/v1/reader"))
            client.close()
            self.assertEqual(["node.test"], self.dialled)

    def proxy(self, prefix: str, **environment: str) -> Proxy:
        context = new_tls_key(self.directory / "proxy.pem")[0] if prefix.startswith("https") else None
        proxy = self.stack.enter_context(Proxy(self.a, context))
        self.stack.callback(proxy.shutdown)
        self.stack.enter_context(mock.patch.dict(os.environ, {"HTTPS_PROXY": prefix + proxy.address, **environment}, clear=True))
        return proxy

    def read(self) -> Any:
        with contextlib.closing(tv.Client(self.chain.genesis, KEY, ["https://node.test:8443"])) as client:
            return client.get("/v1/reader", 1)

    def test_both_kinds_of_proxy_pass_tls_through(self) -> None:
        for scheme in ("http", "https"):
            proxy = self.proxy(f"{scheme}://ann:a%40b@", SSL_CERT_FILE=str(self.directory / "proxy.pem"))
            self.assertEqual({"node": "a"}, self.read())
            self.assertRegex(proxy.heads[0], "^CONNECT node.test:8443 ")
            self.assertIn("Proxy-Authorization: Basic " + base64.b64encode(b"ann:a@b").decode(), proxy.heads[0])

    def test_lasting_failures_name_the_proxy_at_once(self) -> None:
        def refused(error: str) -> None:
            with self.assertRaisesRegex(tv.Untrusted, error) as caught:
                self.read()
            self.assertIn("directly: no route", str(caught.exception))
            self.assertNotIn("secret", str(caught.exception))
            self.assertEqual(0, self.now)

        self.proxy("socks5://ann:secret@")
        refused("HTTPS_PROXY must be .* NO_PROXY")
        refused(f"certificate of the proxy https://{self.proxy('https://ann:secret@').address} is not trusted")
        proxy = self.proxy("http://ann:secret@")
        proxy.status = 407
        refused(f"the proxy http://{proxy.address} answered 407; give user")
        proxy.status, proxy.member = 200, self.d  # its own TLS key, and the answers of the node
        self.d.routes[NODES] = lambda: self.a.respond(NODES)
        refused(f"the proxy http://{proxy.address} may open TLS, so ask for an exception")
        self.assertFalse(any("Authorization" in headers for _, headers in self.d.requests))

    def test_other_failures_name_the_proxy(self) -> None:
        proxy = self.proxy("")
        proxy.status = 502
        with self.assertRaisesRegex(tv.Unavailable, f"through the proxy http://{proxy.address}: it answered 502"):
            self.read()
        self.assertGreater(len(proxy.heads), 1)

    def test_exempt_hosts(self) -> None:
        self.proxy("", NO_PROXY="fund.test, .inner.test,other.test:8443,10.1.0.0/16,[2001:db8::1]")
        for host in ("localhost", "127.0.0.2", "::1", "fund.test", "a.fund.test", "a.inner.test", "other.test", "10.1.2.3", "2001:db8::1"):
            self.assertIsNone(tv._Proxy.setting_for(host, 8443), host)
        for host, port in (("refund.test", 8443), ("other.test", 443), ("10.2.0.1", 8443)):
            self.assertIsNotNone(tv._Proxy.setting_for(host, port), host)
