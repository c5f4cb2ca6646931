// Dates and times in American English and in any time zone, for `intl.js`.
(host) => {
  "use strict";
  const MONTHS = "January February March April May June July August September October November December".split(" ");
  const WEEKDAYS = "Sunday Monday Tuesday Wednesday Thursday Friday Saturday".split(" ");
  const ERAS = { long: ["Before Christ", "Anno Domini"], short: ["BC", "AD"], narrow: ["B", "A"] };
  // The zones that American English has names for: their letters, and their standard offset in hours.
  const REGIONS = [
    ["A", -4, "Atlantic"],
    ["E", -5, "Eastern"],
    ["C", -6, "Central"],
    ["M", -7, "Mountain"],
    ["P", -8, "Pacific"],
    ["AK", -9, "Alaska"],
    ["H", -10, "Hawaii-Aleutian"],
  ];
  const [NUMBERS, WORDS] = [["numeric", "2-digit"], ["long", "short", "narrow"]];
  const DATE_STYLES = {
    full: { weekday: "long", year: "numeric", month: "long", day: "numeric" },
    long: { year: "numeric", month: "long", day: "numeric" },
    medium: { year: "numeric", month: "short", day: "numeric" },
    short: { year: "2-digit", month: "numeric", day: "numeric" },
  };
  const DATE = { year: "numeric", month: "numeric", day: "numeric" };
  const TIME = { hour: "numeric", minute: "2-digit", second: "2-digit" };
  const TIME_STYLES = {
    full: { ...TIME, timeZoneName: "long" },
    long: { ...TIME, timeZoneName: "short" },
    medium: TIME,
    short: { hour: "numeric", minute: "2-digit" },
  };
  const DATE_FIELDS = ["weekday", "year", "month", "day"];
  const TIME_FIELDS = ["hour", "minute", "second", "fractionalSecondDigits"];
  const OPTIONS = {
    calendar: ["gregory"],
    numberingSystem: ["latn"],
    timeZone: String,
    hour12: Boolean,
    hourCycle: ["h11", "h12", "h23", "h24"],
    weekday: WORDS,
    era: WORDS,
    year: NUMBERS,
    month: [...NUMBERS, ...WORDS],
    day: NUMBERS,
    dayPeriod: [],
    hour: NUMBERS,
    minute: NUMBERS,
    second: NUMBERS,
    fractionalSecondDigits: [1, 2, 3],
    timeZoneName: ["short", "long", "shortOffset", "longOffset"],
    dateStyle: Object.keys(DATE_STYLES),
    timeStyle: Object.keys(TIME_STYLES),
  };

  const names = host.web("zones").split(" ");
  const indexes = new Map(names.map((name, index) => [name.toLowerCase(), index]));

  // Return a zone's name, and functions of a Unix time for its offset in seconds and its letters.
  const zoneOf = (name) => {
    const [, sign, hours, minutes = "00"] = /^([+-])([01]\d|2[0-3])(?::?([0-5]\d))?$/.exec(name) ?? [];
    if (sign !== undefined) {
      const offset = Number(`${sign}${hours * 3600 + minutes * 60}`);
      return { name: `${sign}${hours}:${minutes}`, offset: () => offset, letters: () => "" };
    }
    const index = indexes.get(name.toLowerCase());
    if (index === undefined) throw new RangeError(`there is no time zone ${name}`);
    return {
      name: names[index],
      offset: (seconds) => host.zoneOffset(index, seconds),
      letters: (seconds) => host.zoneAbbreviation(index, seconds).toString(36).toUpperCase(),
    };
  };

  const padded = (number, digits = 2) => String(number).padStart(digits, "0");
  const numeral = (number, style) => (style === "2-digit" ? padded(number % 100) : String(number));
  const word = (text, style) => text.slice(0, { short: 3, narrow: 1 }[style]);

  const zoneName = (letters, offset, style) => {
    const isLong = style.startsWith("long");
    if (!style.endsWith("Offset")) {
      if (letters === "UTC") return isLong ? "Coordinated Universal Time" : letters;
      if (letters === "GMT") return isLong ? "Greenwich Mean Time" : letters;
      const [, start, season] = /^(.+)([SD])T$/.exec(letters) ?? [];
      const standard = offset / 3600 - (season === "D" ? 1 : 0);
      const [, , region] = REGIONS.find(([own, hours]) => own === start && hours === standard) ?? [];
      if (region) return isLong ? `${region} ${season === "D" ? "Daylight" : "Standard"} Time` : letters;
    }
    const size = Math.abs(offset);
    const [hours, minutes, seconds] = [Math.floor(size / 3600), Math.floor(size / 60) % 60, size % 60];
    const rest = (isLong || minutes || seconds ? `:${padded(minutes)}` : "") + (seconds ? `:${padded(seconds)}` : "");
    return `GMT${offset < 0 ? "-" : "+"}${isLong ? padded(hours) : hours}${rest}`;
  };

  // Return the fields to show. `needed` is "date", "time", "all" or "any", depending on the method.
  const fieldsOf = ({ dateStyle, timeStyle, ...given }, needed) => {
    const has = (fields) => fields.some((field) => field in given);
    if (dateStyle || timeStyle) {
      if (has([...DATE_FIELDS, ...TIME_FIELDS, "era", "timeZoneName"]))
        throw new TypeError("dateStyle and timeStyle can't be combined with fields such as year");
      if ((needed === "date" && timeStyle) || (needed === "time" && dateStyle))
        throw new TypeError(`this method shows only the ${needed}`);
      return { ...DATE_STYLES[dateStyle], ...TIME_STYLES[timeStyle] };
    }
    if ((needed !== "time" && has(DATE_FIELDS)) || (needed !== "date" && has(TIME_FIELDS))) return given;
    return { ...given, ...(needed !== "time" && DATE), ...((needed === "time" || needed === "all") && TIME) };
  };

  // Join the pieces of a pattern that are there. In a pattern, a field is written as {name}.
  const joined = (separator, ...pieces) => pieces.filter(Boolean).join(separator);

  const patternOf = (fields, hasPeriod) => {
    const slot = (name) => (name in fields ? `{${name}}` : "");
    const [weekday, year, month, day] = DATE_FIELDS.map(slot);
    const [hour, minute, second, fraction] = TIME_FIELDS.map(slot);
    if ((year && day && !month) || (hour && second && !minute) || (fraction && !second && (hour || minute)))
      throw new RangeError("a date or a time with a gap between its fields is not supported");
    if ((weekday && (year || month) && !(month && day)) || ("era" in fields && !year))
      throw new RangeError("a weekday without a day, or an era without a year, is not supported");
    const numbers = WORDS.includes(fields.month)
      ? joined(day ? ", " : " ", joined(" ", month, day), year)
      : joined("/", month, day, year);
    const date = month ? joined(", ", weekday, numbers) : joined(" ", numbers, weekday);
    const clock = joined(".", joined(":", hour, minute, second), fraction && "{fractionalSecond}");
    const time = joined(" ", clock, hasPeriod && "{dayPeriod}", slot("timeZoneName"));
    const between = fields.month === "long" ? " at " : date === weekday && hour && (minute || hasPeriod) ? " " : ", ";
    return joined(between, joined(" ", date, slot("era")), time).split(/[{}]/);
  };

  const valuesOf = (ms, zone, fields, cycle) => {
    const seconds = Math.floor(ms / 1000);
    const offset = zone.offset(seconds);
    const local = new Date(ms + offset * 1000);
    if (Number.isNaN(+local)) throw new RangeError("invalid time value");
    const [year, month, hour] = [local.getUTCFullYear(), local.getUTCMonth(), local.getUTCHours()];
    const shownHour = { h11: hour % 12, h12: hour % 12 || 12, h23: hour, h24: hour || 24 }[cycle];
    const isAlone = !(fields.minute && (fields.hour || fields.second));
    const sixtieths = (number) => (isAlone ? String(number) : padded(number));
    return {
      weekday: () => word(WEEKDAYS[local.getUTCDay()], fields.weekday),
      era: () => ERAS[fields.era][year > 0 ? 1 : 0],
      year: () => numeral(year > 0 ? year : 1 - year, fields.year),
      month: () => (WORDS.includes(fields.month) ? word(MONTHS[month], fields.month) : numeral(month + 1, fields.month)),
      day: () => numeral(local.getUTCDate(), fields.day),
      hour: () => numeral(shownHour, cycle.startsWith("h2") ? "2-digit" : fields.hour),
      minute: () => sixtieths(local.getUTCMinutes()),
      second: () => sixtieths(local.getUTCSeconds()),
      fractionalSecond: () => padded(local.getUTCMilliseconds(), 3).slice(0, fields.fractionalSecondDigits),
      dayPeriod: () => (hour < 12 ? "AM" : "PM"),
      timeZoneName: () => zoneName(zone.letters(seconds), offset, fields.timeZoneName),
    };
  };

  const formatter = ({ timeZone = "UTC", hour12, hourCycle = "h12", ...given }, needed) => {
    const zone = zoneOf(timeZone);
    const fields = fieldsOf(given, needed);
    const cycle = hour12 === undefined ? hourCycle : hour12 ? "h12" : "h23";
    const hours = fields.hour && { hourCycle: cycle, hour12: cycle.startsWith("h1") };
    const pattern = patternOf(fields, hours?.hour12); // literals, with the fields between them
    const shown = given.dateStyle || given.timeStyle ? given : fields;
    return {
      resolved: { calendar: "gregory", timeZone: zone.name, ...hours, ...shown },
      parts: (date = Date.now()) => {
        const values = valuesOf(+new Date(+date), zone, fields, cycle);
        return pattern
          .map((text, at) => (at % 2 ? { type: text, value: values[text]() } : { type: "literal", value: text }))
          .filter(({ value }) => value !== "");
      },
    };
  };

  return { OPTIONS, formatter };
}
