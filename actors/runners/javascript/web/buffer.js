// Node.js's Buffer, from the package buffer, with the encoding base64url that the package lacks.
(host) => {
  "use strict";
  const { Buffer } = host.library("buffer");
  const isUrlSafe = (value) => typeof value === "string" && value.toLowerCase() === "base64url";

  // The package reads both alphabets as base64.
  const alias = (owner, name) => {
    const original = owner[name];
    owner[name] = function (first, ...rest) {
      return original.call(this, first, ...rest.map((each) => (isUrlSafe(each) ? "base64" : each)));
    };
  };
  for (const name of ["alloc", "byteLength", "from"]) alias(Buffer, name);
  for (const name of ["fill", "indexOf", "lastIndexOf", "write"]) alias(Buffer.prototype, name);

  const { isEncoding } = Buffer;
  const { toString } = Buffer.prototype;
  Buffer.isEncoding = (encoding) => isUrlSafe(encoding) || isEncoding(encoding);
  Buffer.prototype.toString = function (encoding, ...range) {
    if (!isUrlSafe(encoding)) return toString.call(this, encoding, ...range);
    const text = toString.call(this, "base64", ...range);
    return text.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
  };

  return { Buffer };
}
