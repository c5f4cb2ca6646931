// Uses the web APIs and reports the results, so that a test can compare JobD with Node.js.
// `input` has the keys, signatures and ciphertexts that the other side made, if it has run already.
const { subtle } = crypto;
const hex = (bytes) => Buffer.from(bytes).toString("hex");
const bytes = (length, fill = 7) => new Uint8Array(length).fill(fill);
const DATA = bytes(40);
const RSA = { modulusLength: 2048, publicExponent: new Uint8Array([1, 0, 1]), hash: "SHA-256" };
const SIGNS = ["sign", "verify"];
const ENCRYPTS = ["encrypt", "decrypt"];
const DERIVES = ["deriveBits"];
const CASES = [
  [{ name: "RSASSA-PKCS1-v1_5", ...RSA }, SIGNS],
  [{ name: "RSA-PSS", ...RSA, saltLength: 20 }, SIGNS],
  [{ name: "RSA-OAEP", ...RSA, label: bytes(3) }, ENCRYPTS],
  ...["P-256", "P-384", "P-521"].map((namedCurve) => [{ name: "ECDSA", namedCurve, hash: "SHA-384" }, SIGNS]),
  [{ name: "Ed25519" }, SIGNS],
  [{ name: "hmac", hash: { name: "sha-512" } }, SIGNS],
  [{ name: "AES-GCM", length: 256, iv: bytes(12), additionalData: bytes(2), tagLength: 96 }, ENCRYPTS],
  [{ name: "AES-CBC", length: 192, iv: bytes(16) }, ENCRYPTS],
  [{ name: "AES-CTR", length: 128, counter: bytes(16, 255) }, ENCRYPTS, { length: 4 }],
  [{ name: "ECDH", namedCurve: "P-256" }, DERIVES],
  [{ name: "X25519" }, DERIVES],
];

async function make([algorithm, usages, more]) {
  const made = await subtle.generateKey(algorithm, true, usages);
  const { publicKey = made, privateKey = made } = made;
  const parameters = { ...algorithm, ...more };
  const jwks = [await subtle.exportKey("jwk", publicKey), await subtle.exportKey("jwk", privateKey)];
  if (usages === SIGNS) return [...jwks, hex(await subtle.sign(parameters, privateKey, DATA))];
  return [...jwks, usages === ENCRYPTS ? hex(await subtle.encrypt(parameters, publicKey, DATA)) : ""];
}

async function use([algorithm, usages, more], [publicJwk, privateJwk, made]) {
  const read = (jwk) => subtle.importKey("jwk", jwk, algorithm, true, jwk.key_ops);
  const [publicKey, privateKey] = [await read(publicJwk), await read(privateJwk)];
  const [parameters, given] = [{ ...algorithm, ...more, public: publicKey }, Buffer.from(made, "hex")];
  const results = [];
  for (const key of [publicKey, privateKey]) {
    const { alg, key_ops, ...jwk } = await subtle.exportKey("jwk", key);
    results.push(key.type, key.algorithm, key.usages.toSorted(), jwk, jwk.kty === "OKP" || (alg ?? null));
    const formats = { secret: ["raw"], private: ["pkcs8"], public: jwk.kty === "RSA" ? ["spki"] : ["spki", "raw"] };
    for (const format of formats[key.type]) {
      const data = await subtle.exportKey(format, key);
      results.push(hex(data), (await subtle.importKey(format, data, algorithm, false, key.usages)).type);
    }
  }
  if (usages === DERIVES) return [results, hex(await subtle.deriveBits(parameters, privateKey, 128))];
  if (usages === ENCRYPTS) return [results, hex(await subtle.decrypt(parameters, privateKey, given))];
  const verify = (data) => subtle.verify(parameters, publicKey, given, data);
  return [results, await verify(DATA), await verify(bytes(1))];
}

const secret = (name, usages, size = 16) => subtle.importKey("raw", bytes(size), name, false, usages);
const GCM = { name: "AES-GCM", iv: bytes(12) };
const KDF = { hash: "SHA-256", salt: bytes(4), info: bytes(2), iterations: 10 };
const described = async (value) => (typeof value === "string" ? value : [value.name, value.type, await value.text()]);
const entriesOf = (form) => Promise.all([...form].map(async ([name, value]) => [name, await described(value)]));

const PROBES = [
  ...["SHA-1", "SHA-256", "SHA-384", "SHA-512", "MD5"].map((name) => async () => hex(await subtle.digest(name, DATA))),
  ...["HKDF", "PBKDF2"].map((name) => async () => {
    const base = await secret(name, ["deriveKey"]);
    const key = await subtle.deriveKey({ name, ...KDF }, base, { name: "HMAC", hash: "SHA-1" }, true, SIGNS);
    return hex(await subtle.exportKey("raw", key));
  }),
  async () => {
    const wrapper = await secret("AES-KW", ["wrapKey", "unwrapKey"]);
    const key = await subtle.importKey("raw", bytes(32), "AES-CBC", true, ENCRYPTS);
    const wrapped = await subtle.wrapKey("raw", key, wrapper, "AES-KW");
    return [hex(wrapped), (await subtle.unwrapKey("raw", wrapped, wrapper, "AES-KW", "AES-GCM", true, ENCRYPTS)).algorithm];
  },
  () => subtle.digest("SHA-256", "text"),
  () => secret("AES-GCM", ENCRYPTS, 5),
  () => secret("AES-GCM", SIGNS),
  () => secret("AES-GCM", []),
  () => secret("HMAC", SIGNS),
  () => subtle.importKey("spki", DATA, "Ed25519", true, ["verify"]),
  () => subtle.importKey("jwk", { kty: "oct", k: "AAAA", alg: "HS512" }, { name: "HMAC", hash: "SHA-256" }, true, SIGNS),
  async () => subtle.encrypt(GCM, await secret("AES-GCM", ["decrypt"]), DATA),
  async () => subtle.encrypt(GCM, await secret("AES-CBC", ENCRYPTS), DATA),
  async () => subtle.encrypt({ ...GCM, tagLength: 8 }, await secret("AES-GCM", ENCRYPTS), DATA),
  async () => subtle.decrypt(GCM, await secret("AES-GCM", ENCRYPTS), DATA),
  async () => subtle.deriveBits({ name: "HKDF", ...KDF }, await secret("HKDF", DERIVES), 7),
  async () => subtle.exportKey("raw", await secret("AES-GCM", ENCRYPTS)),
  async () => {
    const blob = new Blob(["aé\ud800", new Uint16Array([1]), new Blob(["z"])], { type: "Text/X" });
    return [blob.size, blob.type, await blob.slice(1, -1).text(), blob.slice(5, 2).size, `${blob}`];
  },
  () => new Blob("text"),
  async () => {
    const form = new FormData();
    for (const value of [1, "b", new Blob(["x"])]) form.append('q"é', value);
    form.append("twice", 1);
    form.append("file", new File(["\r\n--"], "a.txt", { type: "a/b" }));
    form.append("twice", 2);
    form.set("twice", new Blob([]), "empty");
    return [await entriesOf(form), await entriesOf(await new Response(form).formData())];
  },
  async () => entriesOf(await new Response(new URLSearchParams("a=1+2&a=%C3%A9")).formData()),
  () => new Response("a").formData(),
  () => new Response(ReadableStream.from(["a\ud83d", "\ude00", "\ud83d"]).pipeThrough(new TextEncoderStream())).text(),
  async () => hex((await new Blob([DATA]).stream().getReader({ mode: "byob" }).read(bytes(3, 0))).value),
  () => new CompressionStream("zip"),
  () => [Buffer.from("-_8", "base64url").toString("base64"), Buffer.from([251, 255]).toString("base64url")],
  () => Buffer.concat([Buffer.from("é"), Buffer.alloc(6, 1)]).readDoubleBE(),
  ...["data:,a%20b", "data:a/b;base64,aGk=", "data:a"].map((url) => async () => {
    const response = await fetch(url);
    return [response.headers.get("content-type"), await response.text()];
  }),
  () => [Response.error().type, Response.redirect("http://a", 307).headers.get("location"), new Response().body],
];

export async function run({ input }) {
  const made = await Promise.all(CASES.map(make));
  const used = (artifacts) => Promise.all(artifacts.map((each, i) => use(CASES[i], each)));
  const probes = {};
  const nameOf = (error) => error.name;
  for (const [i, probe] of PROBES.entries()) probes[i] = await (async () => probe())().catch(nameOf);
  return { made, own: await used(made), other: input && (await used(input)), probes };
}
