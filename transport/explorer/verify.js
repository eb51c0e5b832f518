// verifyReceipt checks a receipt file (C2SP tlog-proof) with the browser's own cryptography and without a
// network. It takes the text of a policy, or a list of policies with the size of the journal at which each
// begins. An error names the invalid part. The formats are described in package fsm/proof.
const verifyReceipt = (() => {
  'use strict';
  const LOG = 1;
  const COSIGNER = 4;
  const MAX_TREE = 2 ** 48;
  const MAX_FILE = 155332;
  const MAX_POLICY = 262144;
  const text = new TextEncoder();

  class Invalid extends Error {
    constructor(part, why) {
      super(`${part}: ${why}`);
      this.part = part;
    }
  }
  const check = (condition, part, why) => { if (!condition) throw new Invalid(part, why); };

  const join = (...parts) => {
    const arrays = parts.map((p) => (typeof p === 'string' ? text.encode(p) : p));
    const out = new Uint8Array(arrays.reduce((n, a) => n + a.length, 0));
    arrays.reduce((at, a) => { out.set(a, at); return at + a.length; }, 0);
    return out;
  };
  const equal = (a, b) => a.length === b.length && a.every((x, i) => x === b[i]);
  const sha256 = async (...parts) => new Uint8Array(await crypto.subtle.digest('SHA-256', join(...parts)));
  const hex = (bytes) => [...bytes].map((b) => b.toString(16).padStart(2, '0')).join('');
  const encode64 = (bytes) => btoa(String.fromCharCode(...bytes));
  const decode64 = (value, part) => {
    try {
      const bytes = Uint8Array.from(atob(value), (c) => c.charCodeAt(0));
      if (bytes.length > 65535 || encode64(bytes) === value) return bytes;
    } catch { /* reported below */ }
    throw new Invalid(part, 'it has text that is not canonical base64');
  };
  const count = (value, part) => {
    check(/^(0|[1-9][0-9]{0,15})$/.test(value) && Number(value) <= MAX_TREE, part, 'a number is wrong');
    return Number(value);
  };
  const isName = (name) => /^[!-~]{1,255}$/.test(name) && !/[+#]/.test(name);

  const signedBy = async (key, message, signature) => {
    try {
      const imported = await crypto.subtle.importKey('raw', key, 'Ed25519', false, ['verify']);
      return await crypto.subtle.verify('Ed25519', imported, signature, message);
    } catch (error) {
      if (error.name === 'NotSupportedError') throw new Error('This browser is too old to check signatures. Use: tallyvault receipt verify');
      return false; // the key is not a point of the curve
    }
  };

  const keyHash = async (name, algorithm, key) => hex((await sha256(name, Uint8Array.of(10, algorithm), key)).subarray(0, 4));

  const isWord = (name) => name !== '' && [...name].every((c) => c > ' ' && c !== '\x7f');

  // Only Ed25519 keys are verified; others, such as ML-DSA-44, never count. Two algorithms have key hashes of their own.
  const parseKey = async (value) => {
    const [name, hash, ...rest] = (value ?? '').split('+');
    const data = decode64(rest.join('+'), 'policy');
    const [algorithm, key] = [data[0], data.subarray(1)];
    const sized = key.length > 0 && key.length === ({ [LOG]: 32, [COSIGNER]: 32, 6: 1312 }[algorithm] ?? key.length);
    check(isWord(name) && sized && ([2, 5].includes(algorithm) || hash === await keyHash(name, algorithm, key)), 'policy', 'a key is wrong');
    return { name, hash, key, algorithm };
  };

  // First each # begins a comment. That fails on the line that defines a name with one, which C2SP allows.
  const parsePolicy = async (policy) => {
    check(policy.length <= MAX_POLICY, 'policy', 'it is too long');
    const lines = policy.split('\n');
    const read = await readPolicy(lines.map((line) => line.split('#')[0])).catch((error) => readPolicy(lines).catch(() => { throw error; }));
    return { ...read, text: policy.replace(/^(#.*\n)*/, '') };
  };

  // A policy has logs, witnesses, and groups of them, also groups of groups. No key may count twice.
  const readPolicy = async (lines) => {
    const [logs, witnesses, groups] = [[], [], new Map()];
    let quorum;
    const taken = (name) => name === 'none' || groups.has(name) || witnesses.some((w) => w.node === name);
    for (const line of lines) {
      const [keyword, ...fields] = line.match(/[^ \t\r]+/g) ?? [];
      const [name, second, ...rest] = fields;
      if (keyword === 'log' && [1, 2].includes(fields.length)) {
        const log = await parseKey(name);
        check(!logs.some((l) => l.name === log.name && l.hash === log.hash), 'policy', 'it names a log twice');
        logs.push(log);
      } else if (keyword === 'witness' && [2, 3].includes(fields.length)) {
        const key = await parseKey(second);
        const shared = witnesses.some((w) => (w.name === key.name && w.hash === key.hash) || equal(w.key, key.key));
        check(isWord(name) && !taken(name) && !shared && key.algorithm !== LOG, 'policy', 'two witnesses share a name or key, or one has that of a log');
        witnesses.push({ ...key, node: name });
      } else if (keyword === 'group' && rest.length > 0) {
        const needed = /^0*[1-9][0-9]?$/.test(second) ? Number(second) : { any: 1, all: rest.length }[second];
        const everybody = [...rest, ...[...groups.values()].flatMap((g) => g.members)];
        const known = rest.every((m) => m !== 'none' && taken(m)) && new Set(everybody).size === everybody.length;
        check(isWord(name) && !taken(name) && known && needed <= rest.length, 'policy', 'a group is wrong');
        groups.set(name, { needed, members: rest });
      } else if (keyword !== undefined && !keyword.startsWith('#')) {
        check(keyword === 'quorum' && fields.length === 1 && !quorum, 'policy', 'a line is wrong');
        quorum = name;
      }
    }
    check(logs.length > 0 && taken(quorum) && witnesses.length <= 32 && groups.size <= 32, 'policy', 'it lacks a log or a quorum, or has too many witnesses');
    return { logs, witnesses, groups, quorum };
  };

  // lack says why a witness or group has not cosigned. It is empty if it has.
  const lack = (policy, name, cosigners) => {
    const group = policy.groups.get(name);
    if (!group) return name === 'none' || cosigners.includes(name) ? '' : `${name} has not signed`;
    const lacks = group.members.map((m) => lack(policy, m, cosigners));
    const signed = lacks.filter((why) => !why).length;
    if (signed >= group.needed) return '';
    return lacks.find((why, i) => why && policy.groups.has(group.members[i]))
      ?? `${group.needed} of ${lacks.length} ${name === 'committee' ? 'nodes' : 'witnesses'} must have signed, and ${signed} have`;
  };

  const parseProof = (file) => {
    check(text.encode(file).length <= MAX_FILE, 'header', 'it is too long');
    let at = 0;
    const line = (prefix, part) => {
      const end = file.indexOf('\n', at);
      check(end >= 0 && file.startsWith(prefix, at), part, 'a line is missing');
      const value = file.slice(at + prefix.length, end);
      at = end + 1;
      return value;
    };
    check(line('c2sp.org/tlog-proof@v1', 'header') === '', 'header', 'this is no receipt file of this version');
    const leaf = decode64(line('extra ', 'leaf'), 'leaf');
    check(leaf.length >= 1 && leaf.length <= 65535, 'leaf', 'its length is wrong');
    const index = count(line('index ', 'index'), 'index');
    const path = [];
    for (let value = line('', 'proof path'); value !== ''; value = line('', 'proof path')) {
      path.push(decode64(value, 'proof path'));
      check(path.length <= 48 && path.at(-1).length === 32, 'proof path', 'a hash is wrong');
    }
    return { leaf, index, path, note: file.slice(at) };
  };

  const parseNote = (note) => {
    const end = note.lastIndexOf('\n\n');
    check(end >= 0 && text.encode(note).length <= 65536, 'checkpoint', 'no empty line between text and signatures, or it is too long');
    const body = note.slice(0, end + 1);
    const lines = body.split('\n');
    check(lines.length === 4, 'checkpoint', 'it does not have three lines');
    check(isName(lines[0]), 'checkpoint', 'its origin is wrong');
    const size = count(lines[1], 'checkpoint');
    const root = decode64(lines[2], 'checkpoint');
    check(root.length === 32, 'checkpoint', 'its root is wrong');
    const block = note.slice(end + 2);
    const signatures = block.slice(0, -1).split('\n');
    check(block.endsWith('\n') && signatures.length <= 100, 'checkpoint signature', 'signatures are missing, cut off or too many');
    return {
      body, origin: lines[0], size, root,
      signatures: signatures.map((line) => {
        const [mark, name, value, ...rest] = line.split(' ');
        const data = decode64(value ?? '', 'checkpoint signature');
        check(mark === '\u2014' && name && rest.length === 0 && data.length >= 5, 'checkpoint signature', 'a line is wrong');
        return { name, hash: hex(data.subarray(0, 4)), signature: data.subarray(4) };
      }),
    };
  };

  // cosignature/v1: eight bytes of time, then the signature over time and checkpoint.
  const cosigned = (key, note, signature) => {
    if (signature.length !== 72) return false;
    const time = new DataView(signature.buffer, signature.byteOffset, 8).getBigUint64(0);
    return signedBy(key, text.encode(`cosignature/v1\ntime ${time}\n${note.body}`), signature.subarray(8));
  };

  // An invalid signature of a known key is an error even if enough others are valid: somebody changed the note.
  const verifyNote = async (policy, note) => {
    const logs = policy.logs.filter((l) => l.name === note.origin && l.algorithm === LOG);
    check(logs.length > 0, 'policy', 'it is that of another committee');
    const known = [...logs.map((log) => ({ ...log, verify: (s) => signedBy(log.key, text.encode(note.body), s) })),
      ...policy.witnesses.filter((n) => n.algorithm === COSIGNER).map((n) => ({ ...n, verify: (s) => cosigned(n.key, note, s) }))];
    const signed = new Set();
    for (const { name, hash, signature } of note.signatures) {
      const signer = known.find((n) => n.name === name && n.hash === hash);
      if (!signer || signed.has(signer)) continue;
      check(await signer.verify(signature), 'checkpoint signature', `the signature of ${name} does not fit this text`);
      signed.add(signer);
    }
    check(known.slice(0, logs.length).some((log) => signed.has(log)), 'checkpoint signature', 'the signature of the log is missing');
    const cosigners = known.slice(logs.length).filter((n) => signed.has(n)).map((n) => n.node);
    const missing = lack(policy, policy.quorum, cosigners);
    check(!missing, 'policy', missing);
    return cosigners;
  };

  const rootOf = async (index, size, leaf, path) => {
    if (size === 1) {
      check(path.length === 0, 'proof path', 'it is too long');
      return leaf;
    }
    check(path.length > 0, 'proof path', 'it is too short');
    let split = 1;
    while (split * 2 < size) split *= 2;
    const last = path.at(-1);
    const rest = path.slice(0, -1);
    return index < split
      ? sha256(Uint8Array.of(1), await rootOf(index, split, leaf, rest), last)
      : sha256(Uint8Array.of(1), last, await rootOf(index - split, size - split, leaf, rest));
  };

  const verifyCheckpoint = async (signed, policies) => {
    const note = parseNote(signed);
    const policy = await parsePolicy(typeof policies === 'string' ? policies : policies.findLast((p) => p.from <= note.size).policy);
    return { note, policy, cosigners: await verifyNote(policy, note) };
  };

  const verify = async (file, policies) => {
    const proof = parseProof(file);
    const { note, policy, cosigners } = await verifyCheckpoint(proof.note, policies);
    check(proof.index < note.size, 'index', 'it is not below the size of the checkpoint');
    const root = await rootOf(proof.index, note.size, await sha256(Uint8Array.of(0), proof.leaf), proof.path);
    check(equal(root, note.root), 'inclusion (leaf, index or proof path)', 'it does not lead to the root that the committee signed');
    // Other leaves are commands and the headers of log entries.
    const body = proof.leaf[0] === 0x7b ? JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(proof.leaf)) : null;
    const { needed, members } = policy.groups.get('committee') ?? { needed: cosigners.length, members: cosigners };
    return { leaf: proof.index, body, cosigners, nodes: members, needed, policy: policy.text, size: note.size, root: note.root };
  };
  return Object.assign(verify, { sha256, hex, equal, signedBy, check, verifyCheckpoint });
})();
