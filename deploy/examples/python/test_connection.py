"""Tests of the pinned connection, with a server that closes it after each response, as some proxies do."""

import datetime
import http.server
import json
import pathlib
import ssl
import tempfile
import threading
import unittest
from unittest import mock

import tallyvault as tv
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

GENESIS = tv.Genesis.load(str(pathlib.Path(__file__).resolve().parent.parent / "vectors/genesis.json"))


def new_tls_key():
    """Returns the context of a server with a new key, and the pin of that key."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "node")])
    now = datetime.datetime.now(datetime.timezone.utc)
    builder = x509.CertificateBuilder().subject_name(name).issuer_name(name).public_key(key.public_key()).serial_number(1)
    certificate = builder.not_valid_before(now).not_valid_after(now + datetime.timedelta(days=1)).sign(key, hashes.SHA256())
    pem = serialization.Encoding.PEM
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    with tempfile.NamedTemporaryFile() as file:
        file.write(certificate.public_bytes(pem) + key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
        file.flush()
        context.load_cert_chain(file.name)
    return context, tv._pin(certificate.public_bytes(serialization.Encoding.DER))


class Closing(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.paths.append(self.path)
        body = json.dumps({"nodes": [{"pins": "signed"}]}).encode()
        self.send_response_only(200)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)


class Server(http.server.HTTPServer):
    def get_request(self):
        connection, address = super().get_request()
        return self.context.wrap_socket(connection, server_side=True), address


class PinnedConnection(unittest.TestCase):
    def test_each_new_connection_is_checked(self):
        server = Server(("127.0.0.1", 0), Closing)
        server.paths = []
        server.context, pin = new_tls_key()
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        node = tv.Node(f"https://127.0.0.1:{server.server_port}", GENESIS, tv.Committee(GENESIS), tv.Clock(), 60)
        self.addCleanup(node.close)

        with mock.patch.object(node, "_verify_pins", return_value={"node": "node-a", "pins": [pin], "expires_at": 1 << 60}):
            node.request("GET", "/first")
            node.request("GET", "/second")
            server.context, _ = new_tls_key()
            with self.assertRaises(tv.Untrusted):
                node.request("GET", "/third")
        self.assertEqual(server.paths, ["/v1/nodes", "/first", "/second", "/v1/nodes"])
