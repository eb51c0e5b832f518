"""Tests of the pinned connection with a local server."""

import datetime
import http.server
import ipaddress
import json
import pathlib
import ssl
import tempfile
import threading
import unittest
import warnings
import weakref
from unittest import mock

import tallyvault as tv
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

GENESIS = tv.Genesis.load(str(pathlib.Path(__file__).resolve().parent.parent / "vectors/genesis.json"))


def new_tls_key(certificate_file=None):
    """Returns the context of a server with a new key, and the pin of that key. The file gets its certificate."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "node")])
    now = datetime.datetime.now(datetime.timezone.utc)
    builder = x509.CertificateBuilder().subject_name(name).issuer_name(name).public_key(key.public_key()).serial_number(1)
    builder = builder.add_extension(x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address("127.0.0.1"))]), critical=False)
    certificate = builder.not_valid_before(now).not_valid_after(now + datetime.timedelta(days=1)).sign(key, hashes.SHA256())
    pem = serialization.Encoding.PEM
    if certificate_file:
        certificate_file.write_bytes(certificate.public_bytes(pem))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    with tempfile.NamedTemporaryFile() as file:
        file.write(certificate.public_bytes(pem) + key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
        file.flush()
        context.load_cert_chain(file.name)
    return context, tv._pin(certificate.public_bytes(serialization.Encoding.DER))


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.paths.append(self.path)
        body = json.dumps({"nodes": [{"pins": "signed"}]}).encode()
        self.send_response_only(200)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Connection", self.server.connection)
        self.end_headers()
        self.wfile.write(body)


class Server(http.server.ThreadingHTTPServer):
    def get_request(self):
        connection, address = super().get_request()
        return self.context.wrap_socket(connection, server_side=True), address


class PinnedConnection(unittest.TestCase):
    def start(self, connection):
        server = Server(("127.0.0.1", 0), Handler)
        server.paths, server.connection = [], connection
        server.context, pin = new_tls_key()
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server, tv.Node(f"https://127.0.0.1:{server.server_port}", GENESIS, tv.Committee(GENESIS), tv.Clock(), 60), pin

    def test_dropped_node_frees_its_socket(self):
        _, node, pin = self.start("keep-alive")
        node._pins = {pin: 1 << 60}
        node.request("GET", "/")
        socket = weakref.ref(node._connection.sock)
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", ResourceWarning)
            del node
        self.assertIsNone(socket())

    def test_subclass_decides_on_a_correction_of_the_clock(self):
        client = tv.Client(GENESIS, tv.Key(bytes(32)))
        later = client.clock.now_ms() + 3_600_000
        client.confirms_time = mock.Mock(return_value=False)
        with mock.patch.object(tv.Node, "request", return_value=tv.Answer(401, b'{"code":"Expired"}', 0.0, later)), self.assertRaises(tv.Refused):
            client.get("/v1/reader")
        client.confirms_time.assert_called_with(later)

    def test_each_new_connection_is_checked(self):
        server, node, pin = self.start("close")  # as some proxies do
        self.addCleanup(node.close)

        with mock.patch.object(node, "_verify_pins", return_value={"node": "node-a", "pins": [pin], "expires_at": 1 << 60}):
            node.request("GET", "/first")
            node.request("GET", "/second")
            server.context, _ = new_tls_key()
            with self.assertRaises(tv.Untrusted):
                node.request("GET", "/third")
        self.assertEqual(server.paths, ["/v1/nodes", "/first", "/second", "/v1/nodes"])
