// Numbers, percentages and amounts of money in American English, for `intl.js`.
() => {
  "use strict";
  const SYMBOLS = { AUD: "A$", CAD: "CA$", CNY: "CN¥", EUR: "€", GBP: "£", INR: "₹", JPY: "¥", USD: "$" };
  const between = (least, most) => (given) => (given >= least && given <= most ? Math.floor(given) : undefined);
  const OPTIONS = {
    numberingSystem: ["latn"],
    style: ["decimal", "percent", "currency"],
    currency: (given) => Object.keys(SYMBOLS).find((code) => code === String(given).toUpperCase()),
    currencyDisplay: ["symbol"],
    currencySign: ["standard"],
    notation: ["standard"],
    minimumIntegerDigits: between(1, 21),
    minimumFractionDigits: between(0, 100),
    maximumFractionDigits: between(0, 100),
    minimumSignificantDigits: [],
    maximumSignificantDigits: [],
    roundingIncrement: [1],
    roundingMode: ["halfExpand"],
    roundingPriority: ["auto"],
    trailingZeroDisplay: ["auto"],
    useGrouping: [true, false, "auto", "always"],
    signDisplay: ["auto", "always", "never", "exceptZero", "negative"],
  };

  // Return the size of a number times 10 ** shift, rounded. It starts from the decimal digits, so
  // that 1.005 is rounded up although its binary value is slightly lower.
  const scaled = (digits, shift) => {
    const [, whole, fraction = "", exponent = 0] = /^-?(\d+)(?:\.(\d+))?(?:e(.+))?$/.exec(digits);
    const [size, power] = [BigInt(whole + fraction), Number(exponent) + shift - fraction.length];
    const unit = 10n ** BigInt(Math.abs(power));
    return power >= 0 ? size * unit : (size + unit / 2n) / unit;
  };

  const fractionDigits = ({ style, currency, minimumFractionDigits: least, maximumFractionDigits: most }) => {
    const usual = style === "currency" && currency !== "JPY" ? 2 : 0;
    least ??= Math.min(usual, most ?? usual);
    most ??= Math.max(least, style === "decimal" ? 3 : usual);
    if (least > most) throw new RangeError("minimumFractionDigits is above maximumFractionDigits");
    return { minimumFractionDigits: least, maximumFractionDigits: most };
  };

  const digitParts = (size, options) => {
    const { minimumIntegerDigits, minimumFractionDigits: least, maximumFractionDigits: most } = options;
    const digits = String(size).padStart(minimumIntegerDigits + most, "0");
    const [whole, rest] = [digits.slice(0, digits.length - most), digits.slice(digits.length - most)];
    const groups = options.useGrouping ? whole.split(/(?=(?:\d{3})+$)/) : [whole];
    const fraction = rest.replace(/0+$/, "").padEnd(least, "0");
    const parts = groups.flatMap((group) => [["group", ","], ["integer", group]]).slice(1);
    return fraction ? [...parts, ["decimal", "."], ["fraction", fraction]] : parts;
  };

  const partsOf = (given, options) => {
    const { style, signDisplay } = options;
    const primitive = given?.valueOf();
    const number = Number(primitive);
    const isExact = typeof primitive === "bigint" || (typeof primitive === "string" && /^-?\d+(\.\d+)?$/.test(primitive));
    const shift = options.maximumFractionDigits + (style === "percent" ? 2 : 0);
    const size = isExact || Number.isFinite(number) ? scaled(String(isExact ? primitive : number), shift) : undefined;
    const isNegative = number < 0 || Object.is(number, -0);
    const isZero = size === 0n || Number.isNaN(number);
    const hasSign = { auto: isNegative, always: true, exceptZero: !isZero, negative: isNegative && !isZero };
    const special = Number.isNaN(number) ? ["nan", "NaN"] : ["infinity", "∞"];
    return [
      hasSign[signDisplay] && (isNegative ? ["minusSign", "-"] : ["plusSign", "+"]),
      style === "currency" && ["currency", SYMBOLS[options.currency]],
      ...(size === undefined ? [special] : digitParts(size, options)),
      style === "percent" && ["percentSign", "%"],
    ]
      .filter(Boolean)
      .map(([type, value]) => ({ type, value }));
  };

  const formatter = (given) => {
    const options = { style: "decimal", minimumIntegerDigits: 1, useGrouping: "auto", signDisplay: "auto", ...given };
    if (options.style === "currency" && !options.currency) throw new TypeError("the option currency is missing");
    const resolved = { ...options, ...fractionDigits(options) };
    return { resolved, parts: (value) => partsOf(value, resolved) };
  };

  return { OPTIONS, formatter };
}
