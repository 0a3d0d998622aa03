// The difference between two texts, line by line.

// Texts that differ in more than this many pairs of lines are shown as one replaced by the other.
const most = 4_000_000;

// diff returns [sign, line] with " ", "-" and "+" as signs.
export function diff(before, after) {
  const a = before.replace(/\n$/, "").split("\n");
  const b = after.replace(/\n$/, "").split("\n");
  let head = 0;
  while (head < a.length && head < b.length && a[head] === b[head]) head++;
  let tail = 0;
  while (tail < a.length - head && tail < b.length - head && a[a.length - 1 - tail] === b[b.length - 1 - tail]) tail++;
  const x = a.slice(head, a.length - tail);
  const y = b.slice(head, b.length - tail);
  return [...a.slice(0, head).map((l) => [" ", l]), ...middle(x, y), ...a.slice(a.length - tail).map((l) => [" ", l])];
}

function middle(x, y) {
  if (x.length * y.length > most) return [...x.map((l) => ["-", l]), ...y.map((l) => ["+", l])];
  // common[i][j] is how many lines x from i on and y from j on have in common.
  const common = Array.from({ length: x.length + 1 }, () => new Uint32Array(y.length + 1));
  for (let i = x.length - 1; i >= 0; i--)
    for (let j = y.length - 1; j >= 0; j--) common[i][j] = x[i] === y[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
  const out = [];
  let i = 0;
  let j = 0;
  while (i < x.length || j < y.length) {
    if (i < x.length && j < y.length && x[i] === y[j]) {
      out.push([" ", x[i++]]);
      j++;
    } else if (i < x.length && (j === y.length || common[i + 1][j] >= common[i][j + 1])) out.push(["-", x[i++]]);
    else out.push(["+", y[j++]]);
  }
  return out;
}

// hunks leaves out what is far from any change: null stands for it.
export function hunks(lines, around = 2) {
  const near = lines.map(() => false);
  lines.forEach(([sign], i) => {
    if (sign !== " ") near.fill(true, Math.max(0, i - around), i + around + 1);
  });
  const out = [];
  lines.forEach((l, i) => {
    if (near[i]) out.push(l);
    else if (out.at(-1) !== null) out.push(null);
  });
  return out;
}
