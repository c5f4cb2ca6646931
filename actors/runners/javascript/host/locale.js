// The engine's own locale methods ignore their arguments. A call that has any goes to `web/intl.js`.
(host) => {
  "use strict";
  const { apply } = Reflect;
  const { defineProperty } = Object;

  const extend = (type, name) => {
    const plain = type.prototype[name];
    const { length } = plain;
    const { [name]: method } = {
      [name](...given) {
        const result = apply(plain, this, given);
        if (given[length] === undefined && given[length + 1] === undefined)
          return name === "localeCompare" ? host.web("intl").compared(this, given[0], result) : result;
        return host.web("intl").localized(type.name, name, this, given[length], given[length + 1], result);
      },
    };
    if (length > 0) defineProperty(method, "length", { value: length });
    defineProperty(type.prototype, name, { value: method, writable: true, configurable: true });
  };

  for (const type of [Array, Object.getPrototypeOf(Int8Array), BigInt, Date, Number]) extend(type, "toLocaleString");
  extend(Date, "toLocaleDateString");
  extend(Date, "toLocaleTimeString");
  extend(String, "localeCompare");
  extend(String, "toLocaleLowerCase");
  extend(String, "toLocaleUpperCase");
}
