// Numbers and times in words.

export const plural = (n, noun) => `${whole(n)} ${noun}${n === 1 ? "" : "s"}`;

export function list(names) {
  return names.length < 2 ? names.join("") : names.slice(0, -1).join(", ") + " and " + names.at(-1);
}

const thousands = new Intl.NumberFormat("en", { maximumFractionDigits: 0 }); // one for all: to make one takes longer than to use it

export const whole = (n) => thousands.format(n);

export function rate(v) {
  if (v > 0 && v < 10) return v.toFixed(1);
  return v < 1000 ? String(Math.round(v)) : thousands.format(v);
}

export function size(v) {
  for (const unit of ["B/s", "KiB/s", "MiB/s"]) {
    if (v < 1000) return rate(v) + " " + unit;
    v /= 1024;
  }
  return rate(v) + " GiB/s";
}

export function millis(ms) {
  if (!ms) return "–";
  if (ms < 10) return ms.toFixed(1) + " ms";
  return ms < 10000 ? rate(ms) + " ms" : (ms / 1000).toFixed(0) + " s";
}

export function span(ms) {
  const s = Math.max(0, Math.floor(ms / 1000));
  if (s < 120) return s + " s";
  if (s < 7200) return Math.floor(s / 60) + " min";
  if (s < 172800) return Math.floor(s / 3600) + " h";
  return Math.floor(s / 86400) + " days";
}

// Go writes the year 1 where there is no time.
export const known = (at) => Boolean(at) && !at.startsWith("0001");

// ago is by the cluster's clock: that of a phone may be off.
export function ago(at, now) {
  if (!known(at)) return "";
  const ms = now - new Date(at);
  return ms < 2000 ? "just now" : span(ms) + " ago";
}

export function clock(at) {
  if (!known(at)) return "";
  const t = new Date(at);
  const time = t.toLocaleTimeString("en-GB");
  return t.toDateString() === new Date().toDateString() ? time : t.toLocaleDateString("en-GB", { day: "numeric", month: "short", year: t.getFullYear() === new Date().getFullYear() ? undefined : "numeric" }) + " " + time;
}

export const sentence = (words) => words[0].toUpperCase() + words.slice(1) + ".";

// localTimes converts the times in a message of a node, which are in UTC, to the browser's zone. A
// time without a date is the one that is nearest to now.
export function localTimes(words) {
  return words?.replace(/(\d{4}-\d\d-\d\d) (?:at )?(\d\d:\d\d(?::\d\d)?)(?: UTC)?|(\d\d:\d\d:\d\d) UTC/g, (whole, date, time, timeOnly) => {
    let at = Date.parse(`${date ?? new Date().toISOString().slice(0, 10)}T${time ?? timeOnly}Z`);
    if (Number.isNaN(at)) return whole;
    if (!date) at += Math.round((Date.now() - at) / 864e5) * 864e5;
    const local = clock(new Date(at).toISOString());
    return time?.length === 5 ? local.slice(0, -3) : local;
  });
}
