// crypto.subtle: the checks of the Web Cryptography standard. The worker does the computing.
(host) => {
  "use strict";
  const { copyOf } = host.web("bytes");
  const HASHES = ["SHA-1", "SHA-256", "SHA-384", "SHA-512"];
  const CURVES = ["P-256", "P-384", "P-521"];
  const FORMATS = ["raw", "spki", "pkcs8", "jwk"];
  const SIGNS = ["sign", "verify"];
  const WRAPS = ["wrapKey", "unwrapKey"];
  const ENCRYPTS = ["encrypt", "decrypt", ...WRAPS];
  const DERIVES = ["deriveKey", "deriveBits"];
  const PUBLIC_USAGES = ["encrypt", "verify", "wrapKey"];
  const URL_SAFE = { alphabet: "base64url", omitPadding: true };

  // `type` is the key type of a JWK, `takes` lists the parameters of an operation, and `alg` is the
  // start or the end of the algorithm's name in a JWK.
  const ALGORITHMS = {
    "RSASSA-PKCS1-v1_5": { type: "RSA", usages: SIGNS, alg: "RS" },
    "RSA-PSS": { type: "RSA", usages: SIGNS, takes: ["saltLength"], alg: "PS" },
    "RSA-OAEP": { type: "RSA", usages: ENCRYPTS, takes: ["label?"], alg: "RSA-OAEP-" },
    ECDSA: { type: "EC", usages: SIGNS, takes: ["hash"] },
    ECDH: { type: "EC", usages: DERIVES, takes: ["public"] },
    Ed25519: { type: "OKP", usages: SIGNS },
    X25519: { type: "OKP", usages: DERIVES, takes: ["public"] },
    "AES-CTR": { type: "oct", usages: ENCRYPTS, takes: ["counter", "length"], alg: "CTR" },
    "AES-CBC": { type: "oct", usages: ENCRYPTS, takes: ["iv"], alg: "CBC" },
    "AES-GCM": { type: "oct", usages: ENCRYPTS, takes: ["iv", "additionalData?", "tagLength?"], alg: "GCM" },
    "AES-KW": { type: "oct", usages: WRAPS, alg: "KW" },
    HMAC: { type: "oct", usages: SIGNS, alg: "HS" },
    HKDF: { usages: DERIVES, takes: ["hash", "salt", "info"] },
    PBKDF2: { usages: DERIVES, takes: ["hash", "salt", "iterations"] },
  };

  const fail = (name, message) => {
    throw name === "TypeError" ? new TypeError(message) : new DOMException(message, name);
  };
  const compute = (...call) => host.native(...call).catch(({ name, message }) => fail(name, message));
  const encoded = (source) => copyOf(source).toBase64();
  const decoded = (text) => Uint8Array.fromBase64(text).buffer;

  // -- algorithms

  const nameAmong = (names, given) => {
    const name = typeof given === "object" && given !== null ? given.name : given;
    if (name === undefined) fail("TypeError", "the algorithm needs a name");
    const found = names.find((each) => each.toLowerCase() === String(name).toLowerCase());
    return found ?? fail("NotSupportedError", `${name} is not one of ${names.join(", ")}`);
  };
  const nameOf = (given, isFit = () => true) =>
    nameAmong(Object.keys(ALGORITHMS).filter((name) => isFit(ALGORITHMS[name])), given);

  const integer = (value) => {
    const number = Math.trunc(value);
    return number >= 0 && number < 2 ** 32 ? number : fail("TypeError", `${value} is out of range`);
  };
  const curve = (name) =>
    CURVES.includes(name) ? name : fail("NotSupportedError", `${name} is not one of ${CURVES.join(", ")}`);
  const READERS = {
    hash: (value) => nameAmong(HASHES, value),
    iterations: integer,
    length: integer,
    modulusLength: integer,
    namedCurve: curve,
    public: (key) => stateOf(key),
    saltLength: integer,
    tagLength: integer,
  };

  // Return the parameters of an algorithm. Those without a reader are bytes; `?` marks optional ones.
  const parameters = (name, given, members = []) => {
    const found = { name };
    for (const member of members) {
      const key = member.replace("?", "");
      const value = typeof given === "object" ? given[key] : undefined;
      if (value !== undefined) found[key] = (READERS[key] ?? encoded)(value);
      else if (key === member) fail("TypeError", `${name} needs the parameter ${key}`);
    }
    return found;
  };

  const operation = (given, usage) => {
    const name = nameOf(given, ({ usages }) => usages.includes(usage));
    return parameters(name, given, ALGORITHMS[name].takes);
  };

  // Return the algorithm of a key that is about to be imported or generated.
  const keyAlgorithm = (name, given) => {
    const { type } = ALGORITHMS[name];
    const members = name === "HMAC" ? ["hash", "length?"] : { RSA: ["hash"], EC: ["namedCurve"] }[type];
    return parameters(name, given, members);
  };
  const familyOf = ({ name, namedCurve }) => namedCurve ?? (ALGORITHMS[name].type === "RSA" ? "RSA" : name);

  const secretBits = (name, given) => {
    if (name === "HMAC") {
      const { hash, length = HASHES.indexOf(hash) < 2 ? 512 : 1024 } = keyAlgorithm(name, given);
      return length || fail("OperationError", "an HMAC key can't be empty");
    }
    const { length } = parameters(name, given, ["length"]);
    return checkedAesBits(length, "OperationError");
  };
  const checkedAesBits = (bits, error) =>
    [128, 192, 256].includes(bits) ? bits : fail(error, `an AES key has 128, 192 or 256 bits, not ${bits}`);

  // -- keys

  const states = new WeakMap();
  const stateOf = (key) => states.get(key) ?? fail("TypeError", "the key is not a CryptoKey");

  class CryptoKey {
    constructor() {
      fail("TypeError", "use crypto.subtle to create a CryptoKey");
    }
    get type() {
      return stateOf(this).type;
    }
    get extractable() {
      return stateOf(this).extractable;
    }
    get algorithm() {
      return stateOf(this).shown.algorithm;
    }
    get usages() {
      return stateOf(this).shown.usages;
    }
    get [Symbol.toStringTag]() {
      return "CryptoKey";
    }
  }

  const checkUsages = (name, usages, isFit = () => true) => {
    for (const usage of usages) {
      if (![...SIGNS, ...ENCRYPTS, ...DERIVES].includes(usage)) fail("TypeError", `${usage} is not a key usage`);
      if (!ALGORITHMS[name].usages.includes(usage) || !isFit(usage))
        fail("SyntaxError", `this ${name} key can't have the usage ${usage}`);
    }
  };
  const fits = (type) => (usage) => type === "secret" || PUBLIC_USAGES.includes(usage) === (type === "public");

  // `material` is the key as the worker takes it.
  const makeKey = (algorithm, material, extractable, wanted) => {
    const type = !material.family ? "secret" : material.isPrivate ? "private" : "public";
    checkUsages(algorithm.name, wanted, fits(type));
    const usages = ALGORITHMS[algorithm.name].usages.filter((usage) => wanted.includes(usage));
    if (usages.length === 0 && type !== "public") fail("SyntaxError", `a ${type} key needs a usage`);
    const shown = { algorithm: { ...algorithm }, usages: [...usages] };
    if (algorithm.hash) shown.algorithm.hash = { name: algorithm.hash };
    if (material.family === "RSA") {
      shown.algorithm.modulusLength = material.modulusLength;
      shown.algorithm.publicExponent = Uint8Array.fromBase64(material.publicExponent);
    }
    const key = Object.create(CryptoKey.prototype);
    states.set(key, { type, algorithm, material, extractable: Boolean(extractable), usages, shown });
    return key;
  };

  const secretKey = (given, bytes, extractable, usages) => {
    const algorithm = { ...given };
    const bits = bytes.length * 8;
    if (algorithm.name === "HMAC") {
      algorithm.length ??= bits;
      if (bits === 0 || algorithm.length > bits || algorithm.length <= bits - 8)
        fail("DataError", `the HMAC key has ${bits} bits, which is none or does not match its length`);
      bytes[bytes.length - 1] &= 0xff << (bits - algorithm.length);
    } else if (ALGORITHMS[algorithm.name].type) algorithm.length = checkedAesBits(bits, "DataError");
    else if (extractable) fail("SyntaxError", `a ${algorithm.name} key can't be extractable`);
    return makeKey(algorithm, { data: bytes.toBase64() }, extractable, usages);
  };

  // Run an operation with a key, if the key permits the usage.
  const withKey = (call, usage, given, key, ...rest) => {
    const wanted = operation(given, usage);
    const { algorithm, material, usages } = stateOf(key);
    if (algorithm.name !== wanted.name)
      fail("InvalidAccessError", `this is a key for ${algorithm.name}, not for ${wanted.name}`);
    if (!usages.includes(usage)) fail("InvalidAccessError", `the key does not have the usage ${usage}`);
    const other = wanted.public;
    if (other && (other.type !== "public" || other.algorithm.name !== wanted.name || other.material.family !== material.family))
      fail("InvalidAccessError", "`public` must be a public key of the same algorithm and curve");
    return compute(call, { hash: algorithm.hash, ...wanted, public: other?.material }, material, ...rest);
  };

  // -- JSON Web Keys

  const jwkAlgorithm = ({ name, hash, length, namedCurve }) => {
    const { alg } = ALGORITHMS[name];
    if (name === "ECDSA") return `ES${namedCurve.slice(2).replace("521", "512")}`;
    if (name === "Ed25519") return name;
    if (hash) return (alg + hash.slice(4)).replace(/-1$/, "");
    return alg && `A${length}${alg}`;
  };

  const checkJwk = (jwk, { algorithm, extractable, usages }) => {
    const wrong = (member) => fail("DataError", `the JWK's member ${member} does not fit this import`);
    const expected = jwkAlgorithm(algorithm);
    const use = ALGORITHMS[algorithm.name].usages === SIGNS ? "sig" : "enc";
    const alg = jwk.alg === "EdDSA" ? "Ed25519" : jwk.alg;
    if (alg !== undefined && expected !== undefined && alg !== expected) wrong("alg");
    if (usages.length > 0 && (jwk.use ?? use) !== use) wrong("use");
    if (usages.some((usage) => jwk.key_ops?.includes(usage) === false)) wrong("key_ops");
    if (jwk.ext === false && extractable) wrong("ext");
  };

  const jwkSecret = ({ k }) => {
    try {
      return Uint8Array.fromBase64(k, URL_SAFE);
    } catch {
      return fail("DataError", "the JWK's member k is not base64url");
    }
  };

  const jwkNumbers = (jwk, family) => {
    if (family !== "RSA" && jwk.crv !== family) fail("DataError", `the JWK's curve is not ${family}`);
    const names = "n e d p q dp dq qi x y".split(" ").filter((name) => jwk[name] !== undefined);
    return Object.fromEntries(names.map((name) => [name, String(jwk[name])]));
  };

  const toJwk = async ({ algorithm, material, usages }) => {
    const kty = ALGORITHMS[algorithm.name].type;
    const jwk = { kty, key_ops: [...usages], ext: true };
    const alg = kty === "EC" ? undefined : jwkAlgorithm(algorithm);
    if (alg !== undefined) jwk.alg = alg;
    if (kty === "oct") return { ...jwk, k: Uint8Array.fromBase64(material.data).toBase64(URL_SAFE) };
    if (kty !== "RSA") jwk.crv = material.family;
    return { ...jwk, ...(await compute("export_key", material, "jwk")) };
  };

  // -- import and export

  const checkFormat = (format, name) => {
    if (!FORMATS.includes(format)) fail("TypeError", `${format} is not one of ${FORMATS.join(", ")}`);
    const { type = "none" } = ALGORITHMS[name];
    const formats = { none: ["raw"], oct: ["raw", "jwk"], RSA: FORMATS.slice(1) }[type] ?? FORMATS;
    if (!formats.includes(format)) fail("NotSupportedError", `${name} keys have no format ${format}`);
  };

  const importKey = async (format, data, given, extractable, [...usages]) => {
    const name = nameOf(given);
    const algorithm = keyAlgorithm(name, given);
    const { type = "oct" } = ALGORITHMS[name];
    checkFormat(format, name);
    checkUsages(name, usages);
    const jwk = format === "jwk" ? { ...data } : undefined;
    if (jwk && jwk.kty !== type) fail("DataError", `the JWK's member kty is not ${type}`);
    let key;
    if (type === "oct") key = secretKey(algorithm, jwk ? jwkSecret(jwk) : copyOf(data), extractable, usages);
    else {
      const family = familyOf(algorithm);
      const source = jwk ? ["", jwkNumbers(jwk, family)] : [encoded(data), {}];
      key = makeKey(algorithm, await compute("import_key", family, format, ...source), extractable, usages);
    }
    if (jwk) checkJwk(jwk, stateOf(key));
    return key;
  };

  const exportKey = async (format, key) => {
    const state = stateOf(key);
    const { algorithm, material, type } = state;
    checkFormat(format, algorithm.name);
    if (!state.extractable) fail("InvalidAccessError", "the key is not extractable");
    if (format === "jwk") return toJwk(state);
    if ((format === "pkcs8") !== (type === "private"))
      fail("InvalidAccessError", `a ${type} key can't be exported as ${format}`);
    return decoded(format === "raw" && type === "public" ? await compute("export_key", material, format) : material.data);
  };

  const generateKey = async (given, extractable, [...usages]) => {
    const name = nameOf(given, ({ type }) => type !== undefined);
    const algorithm = keyAlgorithm(name, given);
    const { type } = ALGORITHMS[name];
    checkUsages(name, usages);
    if (type === "oct") {
      const bytes = new Uint8Array(Math.ceil(secretBits(name, given) / 8));
      return secretKey(algorithm, host.web("crypto").getRandomValues(bytes), extractable, usages);
    }
    const size = parameters(name, given, type === "RSA" ? ["modulusLength", "publicExponent"] : []);
    const pair = await compute("generate_key", familyOf(algorithm), size.modulusLength ?? 0, size.publicExponent ?? "");
    return {
      publicKey: makeKey(algorithm, pair[0], true, usages.filter(fits("public"))),
      privateKey: makeKey(algorithm, pair[1], extractable, usages.filter(fits("private"))),
    };
  };

  class SubtleCrypto {
    constructor() {
      fail("TypeError", "use crypto.subtle");
    }
    async digest(algorithm, data) {
      return decoded(await compute("digest", nameAmong(HASHES, algorithm), encoded(data)));
    }
    async sign(algorithm, key, data) {
      return decoded(await withKey("sign", "sign", algorithm, key, encoded(data)));
    }
    async verify(algorithm, key, signature, data) {
      return withKey("verify", "verify", algorithm, key, encoded(data), encoded(signature));
    }
    async encrypt(algorithm, key, data) {
      return decoded(await withKey("encrypt", "encrypt", algorithm, key, encoded(data)));
    }
    async decrypt(algorithm, key, data) {
      return decoded(await withKey("decrypt", "decrypt", algorithm, key, encoded(data)));
    }
    async deriveBits(algorithm, key, length = null) {
      return decoded(await withKey("derive", "deriveBits", algorithm, key, length === null ? null : integer(length)));
    }
    async deriveKey(algorithm, key, derived, extractable, usages) {
      const name = nameOf(derived, ({ type = "oct" }) => type === "oct");
      const bits = ALGORITHMS[name].type ? secretBits(name, derived) : null;
      const data = decoded(await withKey("derive", "deriveKey", algorithm, key, bits));
      return importKey("raw", data, derived, extractable, usages);
    }
    async wrapKey(format, key, wrappingKey, algorithm) {
      let data = await exportKey(format, key);
      if (format === "jwk") {
        const text = JSON.stringify(data); // AES-KW takes only whole blocks of 8 bytes
        const size = nameOf(algorithm) === "AES-KW" ? Math.ceil(text.length / 8) * 8 : 0;
        data = new (host.web("text").TextEncoder)().encode(text.padEnd(size));
      }
      return decoded(await withKey("encrypt", "wrapKey", algorithm, wrappingKey, encoded(data)));
    }
    async unwrapKey(format, wrapped, unwrappingKey, algorithm, unwrapped, extractable, usages) {
      let data = decoded(await withKey("decrypt", "unwrapKey", algorithm, unwrappingKey, encoded(wrapped)));
      try {
        if (format === "jwk") data = JSON.parse(new (host.web("text").TextDecoder)().decode(data));
      } catch {
        fail("DataError", "the unwrapped key is not JSON");
      }
      return importKey(format, data, unwrapped, extractable, usages);
    }
  }
  Object.assign(SubtleCrypto.prototype, { exportKey, generateKey, importKey });

  return { CryptoKey, SubtleCrypto, subtle: Object.create(SubtleCrypto.prototype) };
}
