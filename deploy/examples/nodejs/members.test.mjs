// A committee on loopback ports for following.test.mjs. It signs its own genesis, pins and policy chains.

import crypto from "node:crypto";
import { once } from "node:events";
import https from "node:https";
import { buffer } from "node:stream/consumers";

import * as tv from "./tallyvault.mjs";

const LEFT = Buffer.alloc(32); // the hash of all leaves before a proven one
const HEADER = "tallyvault-policy-chain v1\n";

/** @param {...(Buffer | string)} parts */
const sha256 = (...parts) => crypto.createHash("sha256").update(Buffer.concat(parts.map((part) => Buffer.from(part)))).digest();

/** @param {string} name */
export const keyOf = (name) => new tv.Key(sha256(name));

/** @param {unknown} value */
const encode = (value) => Buffer.from(JSON.stringify(value));

/** An element of DER with less than 256 bytes. @param {number} tag @param {...Buffer} parts */
function der(tag, ...parts) {
  const content = Buffer.concat(parts);
  const length = content.length < 128 ? [content.length] : [0x81, content.length];
  return Buffer.concat([Buffer.from([tag, ...length]), content]);
}

/** A new key with a certificate and its pin. Clients read nothing but the key, so the signature is empty. */
export function newTlsKey() {
  const { publicKey, privateKey } = crypto.generateKeyPairSync("ed25519");
  const info = publicKey.export({ format: "der", type: "spki" });
  const ed25519 = info.subarray(2, 9);
  const time = der(0x17, Buffer.from("250101000000Z"));
  const content = der(0x30, der(2, Buffer.from([1])), ed25519, der(0x30), der(0x30, time, time), der(0x30), info);
  const cert = new crypto.X509Certificate(der(0x30, content, ed25519, der(3, Buffer.alloc(65)))).toString();
  return { cert, key: privateKey.export({ format: "pem", type: "pkcs8" }), pin: sha256(info).toString("hex") };
}

/** A node. It keeps its port while it is down, and closes each connection then. */
export class Member {
  url = "";
  cluster = "";
  /** @type {unknown} */
  chain = HEADER;
  /** @type {unknown} null for a node of v1.1.1 */
  hint = 0;
  /** @type {Record<string, () => [number, string | object, object?]>} status, body and headers, by path */
  routes = {};
  /** @type {import("node:http").IncomingMessage[]} */
  requests = [];
  /** @type {Promise<Buffer | null> | undefined} of the last request */
  body;
  connections = 0;
  #isDown = false;
  #tls = newTlsKey();
  #server = https.createServer(this.#tls, (request, response) => {
    this.requests.push(request);
    const { hint } = this;
    const [status, body, headers] = this.respond(request.url.split("?")[0]);
    this.body = buffer(request).catch(() => null);
    response.writeHead(status, { ...headers, ...(hint === null ? {} : { "Tallyvault-Policy-Changes": String(hint) }) });
    response.end(typeof body === "string" || Buffer.isBuffer(body) ? body : encode(body));
  });

  /** @param {string} name */
  static async start(name) {
    const member = Object.assign(new Member(), { name });
    member.#server.keepAliveTimeout = 0;
    member.#server.on("connection", (socket) => {
      member.connections++;
      if (member.#isDown) socket.destroy();
    });
    await once(member.#server.listen(0, "127.0.0.1"), "listening");
    member.url = `https://127.0.0.1:${member.#server.address().port}`;
    return member;
  }

  /** @param {string} path */
  respond(path) {
    if (this.routes[path]) return this.routes[path]();
    if (path === "/v1/policy") return [200, { chain: this.chain }];
    if (path !== "/v1/nodes") return [200, { node: this.name }];
    const pins = { cluster: this.cluster, node: this.name, pins: [this.#tls.pin], issued_at: 0, expires_at: 2 ** 50 };
    const signed = tv.Envelope.sign(tv.PINS_TYPE, encode(pins), keyOf(this.name));
    return [200, { nodes: [{ pins: JSON.parse(signed.json()), leader: true }] }];
  }

  /** @param {string} path */
  count(path) {
    return this.requests.filter((request) => request.url.split("?")[0] === path).length;
  }

  stop() {
    this.#isDown = true;
    this.#server.closeAllConnections();
  }

  close() {
    this.stop();
    this.#server.close();
  }

  /** The member as a genesis, an era file or a receipt lists it. One key serves all purposes. */
  row() {
    const key = keyOf(this.name).public.toString("hex");
    return { name: this.name, node: this.name, api_address: this.url, node_key: key, cosigner_key: key, recovery_key: key };
  }
}

/** @param {Member[]} members */
const committeeOf = (members) => ({ log_key: keyOf("log").public.toString("hex"), cosigners: 2, nodes: members.map((member) => member.row()) });

/** @param {Member[]} members */
const keysOf = (members) => members.map((member) => keyOf(member.name));

/** A policy chain. Each proven leaf is the last one of its tree, and has a power of two as its index. */
export class Chain {
  text = HEADER;
  changes = 0;
  index = 1;

  /** @param {Member[]} founders */
  constructor(founders) {
    this.genesis = new tv.Genesis(tv.Envelope.sign(tv.GENESIS_TYPE, encode(committeeOf(founders)), ...keysOf(founders)).json());
    this.members = founders;
    this.policy = this.genesis.policy;
  }

  /** @returns {Chain} */
  copy() {
    return Object.assign(Object.create(Chain.prototype), this);
  }

  /** Lets nodes serve this chain. @param {Member[]} members */
  publish(members = this.members) {
    for (const member of members) {
      member.cluster = this.genesis.cluster;
      member.chain = this.text;
      if (member.hint !== null) member.hint = this.changes;
    }
  }

  /** @param {Member} old @param {Member} successor */
  replace(old, successor) {
    const before = this.policy;
    const cosigners = [...this.members, successor];
    this.members = this.members.map((member) => (member === old ? successor : member));
    const witnesses = this.members.map(({ name, url }) => ({ name, url, keyName: `${this.genesis.cluster}/${name}`, key: keyOf(name).public }));
    this.policy = new tv.Policy(before.origin, before.logKey, witnesses, 2);
    this.changes++;
    this.index *= 2;
    const change = { kind: "policy", change: String(this.changes), decided: String(this.index), previous: before.hash, policy: this.policy.hash };
    const decided = this.proof(encode({ ...change, standing: "pending", ...committeeOf(this.members) }), cosigners);
    const transition = { size: String(this.index + 1), root: decided.root.toString("hex") };
    this.index *= 2;
    const effective = this.proof(encode({ ...change, standing: "effective", transition }), cosigners);
    this.text += `step ${Buffer.byteLength(decided.file)} ${Buffer.byteLength(effective.file)}\n${decided.file}${effective.file}`;
  }

  /** Begins era 1. @param {Member[]} members */
  recover(members) {
    this.index *= 2;
    const content = {
      ...committeeOf(members), cluster: this.genesis.cluster, number: "1", previous: tv.FIRST_ERA, created_at: 0,
      start: { size: String(this.index) }, checkpoint: this.note(this.index, LEFT, this.members),
      recovery_signers: this.members.map((member) => member.row()),
    };
    const era = tv.Envelope.sign(tv.ERA_TYPE, encode(content), ...keysOf([...members, ...this.members])).json();
    this.members = members;
    this.policy = new tv.Era(era).policy;
    this.changes = 0;
    const leaf = Buffer.from(`\x04${era}`);
    const { file } = this.proof(leaf, members);
    this.text += `era ${Buffer.byteLength(file)} 1\n${file}${tv.leafHash(leaf).toString("base64")}\n`;
  }

  /** @param {Buffer} leaf @param {Member[]} cosigners */
  proof(leaf, cosigners) {
    const root = sha256("\x01", LEFT, tv.leafHash(leaf));
    const note = this.note(this.index + 1, root, cosigners);
    return { root, file: `c2sp.org/tlog-proof@v1\nextra ${leaf.toString("base64")}\nindex ${this.index}\n${LEFT.toString("base64")}\n\n${note}` };
  }

  /** @param {number} size @param {Buffer} root @param {Member[]} cosigners */
  note(size, root, cosigners) {
    const text = `${this.policy.origin}\n${size}\n${root.toString("base64")}\n`;
    const lines = cosigners.map(({ name }) => {
      const signature = keyOf(name).sign(Buffer.from(`cosignature/v1\ntime 0\n${text}`));
      return signatureLine(`${this.genesis.cluster}/${name}`, 4, keyOf(name), Buffer.concat([Buffer.alloc(8), signature]));
    });
    return `${text}\n${signatureLine(this.policy.origin, 1, keyOf("log"), keyOf("log").sign(Buffer.from(text)))}${lines.join("")}`;
  }
}

/** @param {string} name @param {number} algorithm @param {tv.Key} key @param {Buffer} signature */
function signatureLine(name, algorithm, key, signature) {
  const hash = sha256(name, Buffer.from([10, algorithm]), key.public).subarray(0, 4);
  return `\u2014 ${name} ${Buffer.concat([hash, signature]).toString("base64")}\n`;
}
