// `Intl` in American English. Its classes throw for a locale or an option that they can't follow,
// while methods such as `toLocaleString` warn and return the closest result.
(host) => {
  "use strict";
  const LOCALE = "en-US";
  const listOf = (locales = []) => (typeof locales === "string" ? [locales] : Array.from(locales, String));
  const supportedLocalesOf = (locales) => listOf(locales).filter((tag) => /^en(-US)?$/i.test(tag));

  const checkLocales = (locales) => {
    const wanted = listOf(locales);
    if (wanted.length > 0 && supportedLocalesOf(wanted).length === 0)
      throw new RangeError(`the locale ${wanted.join(", ")} is not supported, only ${LOCALE}`);
  };

  // Return the options that are set. `known` has the possible values of each, or a conversion.
  const readOptions = (options, known) => {
    const read = {};
    for (const name in known) {
      const [given, allowed] = [options[name], known[name]];
      if (given === undefined) continue;
      read[name] = Array.isArray(allowed) ? allowed.find((each) => `${each}` === `${given}`) : allowed(given);
      if (read[name] === undefined) throw new RangeError(`the option ${name}: ${given} is not supported`);
    }
    return read;
  };

  const dates = (options = {}, needed = "any") => {
    const file = host.web("dates");
    return file.formatter(readOptions(options, file.OPTIONS), needed);
  };
  const numbers = (options = {}) => {
    const file = host.web("numbers");
    return file.formatter(readOptions(options, file.OPTIONS));
  };
  const textOf = (parts) => parts.map(({ value }) => value).join("");

  // Return a class such as DateTimeFormat, which the standard lets you call without `new`.
  const formatClass = (name, make) => {
    const formatters = new WeakMap();
    function Format(locales, options) {
      if (new.target === undefined) return new Format(locales, options);
      checkLocales(locales);
      const { resolved, parts } = make(options);
      formatters.set(this, { resolved, parts, format: (value) => textOf(parts(value)) });
    }
    const members = {
      get format() {
        return formatters.get(this).format;
      },
      formatToParts(value) {
        return formatters.get(this).parts(value);
      },
      resolvedOptions() {
        return { locale: LOCALE, numberingSystem: "latn", ...formatters.get(this).resolved };
      },
      [Symbol.toStringTag]: `Intl.${name}`,
    };
    Object.defineProperties(Format.prototype, Object.getOwnPropertyDescriptors(members));
    return Object.assign(Object.defineProperty(Format, "name", { value: name }), { supportedLocalesOf });
  };

  const NEEDED = { toLocaleString: "all", toLocaleDateString: "date", toLocaleTimeString: "time" };

  const REMEDY = "use a library, or run Node.js as a command";
  const warnOf = (text) => host.notice("ignored_locale", text, `if the difference matters, ${REMEDY}`);

  // Only three languages have their own rules for the case of letters, all of them about the dot of i.
  const changeCase = (method, text, locales, plain) => {
    const language = listOf(locales)[0]?.split("-")[0].toLowerCase();
    if (language === "lt") warnOf(`String.prototype.${method} ignores the rules of Lithuanian`);
    if (language !== "tr" && language !== "az") return plain;
    if (method === "toLocaleUpperCase") return text.replaceAll("i", "İ").toUpperCase();
    return text.replace(/İ|I\u0307/g, "i").replaceAll("I", "ı").toLowerCase();
  };

  // Return the result of `localeCompare`, and warn if the alphabet would probably give another.
  let hasWarnedOfOrder = false;
  const compared = (one, other, plain) => {
    if (hasWarnedOfOrder || plain === 0 || typeof one !== "string" || typeof other !== "string") return plain;
    const [a, b] = [one.toLowerCase(), other.toLowerCase()];
    if (a !== b && a < b === plain < 0 && !/[\xc0-\u1fff]/.test(a + b)) return plain;
    hasWarnedOfOrder = true;
    warnOf("String.prototype.localeCompare compares code points, so B comes before a, and z before ä");
    return plain;
  };

  // Return the result of a method such as `toLocaleString`. `plain` ignores locales and options.
  const localized = (type, method, value, locales, options, plain) => {
    const name = `${type}.prototype.${method}`;
    const refuse = (text) => host.refuse(RangeError, "ignored_locale", `${name} can't follow ${text}`, REMEDY);
    if (method.endsWith("Case")) return changeCase(method, String(value), locales, plain);
    if (type === "String" || type.endsWith("Array")) {
      warnOf(`${name} ignores its locale and options${type === "String" ? ", and compares code points" : ""}`);
      return plain;
    }
    if (type === "Date" && Number.isNaN(+value)) return plain;
    try {
      checkLocales(locales);
    } catch (error) {
      refuse(`its locale: ${error.message}`);
    }
    try {
      return textOf((type === "Date" ? dates(options, NEEDED[method]) : numbers(options)).parts(value));
    } catch (error) {
      refuse(`its options: ${error.message}`);
      return plain;
    }
  };

  return {
    compared,
    localized,
    Intl: {
      DateTimeFormat: formatClass("DateTimeFormat", dates),
      NumberFormat: formatClass("NumberFormat", numbers),
      [Symbol.toStringTag]: "Intl",
    },
  };
}
