// A graph over time, with a scale and clock times. It starts at zero.
import { el, set, text } from "./dom.js";

const width = 240;
const height = 60;

// ceiling returns the next round number from v on.
function ceiling(v) {
  const unit = 10 ** Math.floor(Math.log10(v));
  return [1, 2, 3, 4, 6, 8, 10].find((n) => n * unit >= v) * unit;
}

// paths returns the line through the values and the area under it. A null value is a gap.
function paths(values, x, y) {
  const runs = [[]];
  values.forEach((v, i) => (v === null ? runs.push([]) : runs.at(-1).push([x(i - 1), y(v)], [x(i), y(v)])));
  const drawn = runs.filter((r) => r.length).map((r) => r.filter((_, i) => i === 0 || i % 2));
  const through = (r) => r.map((p) => p.join(" ")).join("L");
  return [drawn.map((r) => "M" + through(r)).join(""), drawn.map((r) => `M${r[0][0]} ${height}L${through(r)}V${height}Z`).join("")];
}

const day = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short" });
const minute = new Intl.DateTimeFormat("en-GB", { timeStyle: "short" });

// graph shows a figure and its history. With alarming, it is red where the figure is above zero.
// onMarks gets the time and the words of the marks under the pointer.
export function graph(title, format, onMarks, alarming) {
  const [area, line, cursor, changes, moves, unrecorded] = ["area", "line", "cursor", "configuration", "vip", "unrecorded"].map((kind) => el("path", { class: kind }));
  const grid = el("path", { class: "grid", d: `M0 0H${width}M0 ${height / 2}H${width}` });
  const axis = el("path", { class: "axis", d: `M0 ${height}H${width}` });
  const [figure, top, middle, ...times] = [el("strong"), ...Array.from({ length: 5 }, () => el("span"))];
  const picture = el("svg", { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: "none", role: "img", "aria-label": title, onpointerdown: point, onpointermove: point, onpointerleave: point }, unrecorded, grid, area, line, axis, changes, moves, cursor);
  const scale = (kind, ...labels) => el("div", { class: kind, "aria-hidden": "true" }, ...labels);
  const box = el("div", { class: "graph" }, el("p", {}, el("span", { class: "soft" }, title), figure), scale("y", top, middle, el("span", {}, "0")), picture, scale("x", ...times));
  const data = { now: null, marks: [] };
  let pointer = null; // the distance from the right edge, from 0 to 1

  function point(e) {
    const { right, width: wide } = picture.getBoundingClientRect();
    pointer = e.type === "pointerleave" ? null : (right - e.clientX) / wide;
    if (pointer === null) onMarks("");
    draw();
  }

  function draw() {
    const { now, values, from, step, marks, words, gaps, ended } = data;
    if (!values) return;
    const upToNow = (at) => Math.min(at, data.until); // The last step has not ended yet.
    const slots = values.length;
    const length = slots * step * 1000;
    const most = values.some((v) => v !== null) ? Math.max(...values) : null;
    const limit = ceiling(Math.max(most, 1));
    const x = (i) => (width - ((values.length - 1 - i) * width) / slots).toFixed(1);
    // Errors are drawn only where there are some, so that nothing is red at zero.
    const [through, under] = paths(alarming ? values.map((v) => v || null) : values, x, (v) => (height - (v / limit) * height).toFixed(1));
    set(line, "d", alarming ? under.replaceAll("Z", "") : through);
    set(area, "d", under);
    set(unrecorded, "d", gaps.map((g) => `M${x(g.from - 1)} 0H${x(Math.max(g.to, g.from + 0.3) - 1)}V${height}H${x(g.from - 1)}Z`).join(""));
    const label = (v) => (v >= 1000 ? v / 1000 + "k" : String(v));
    text(top, label(limit));
    text(middle, label(limit / 2));
    times.forEach((e, i) => text(e, (length > 864e5 ? day : minute).format(upToNow(from + (i * length) / 2))));
    const shown = marks.filter((m) => m.at >= from && (!ended || m.at <= from + length)).map((m) => ({ ...m, x: Math.min(1, (m.at - from) / length) }));
    for (const path of [changes, moves]) set(path, "d", shown.filter((m) => path.classList.contains(m.kind)).map((m) => `M${(m.x * width).toFixed(1)} 0V${height}`).join(""));
    set(picture, "aria-label", `${title} in the ${words}: ${most === null ? "no data" : "at most " + format(most)}`);

    const back = pointer === null ? -1 : Math.floor(pointer * slots);
    const past = values[values.length - 1 - back] ?? null;
    set(cursor, "d", past === null ? "" : `M${x(values.length - 1 - back)} 0V${height}`);
    if (pointer !== null) {
      const at = upToNow(from + (1 - pointer) * length);
      const missing = gaps.filter((g) => g.from <= slots - back && g.to >= slots - back - 1).map((g) => g.words);
      onMarks([`${day.format(at)} ${minute.format(at)}`, ...missing, ...shown.filter((m) => Math.abs(1 - pointer - m.x) < 0.03).map((m) => m.words)].join(" · "));
    }
    const figured = past ?? (ended ? most : now);
    text(figure, figured === null ? "no data" : (ended && past === null ? "max " : "") + format(figured));
    set(figure, "data-tone", Boolean(alarming) && figured > 0 && "bad");
  }

  box.classList.toggle("alert", Boolean(alarming));
  return {
    el: box,
    update(news) {
      Object.assign(data, news);
      draw();
    },
  };
}
