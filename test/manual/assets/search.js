"use strict";
// The search ranks the sections of index.js by BM25, with the postings that search.go has put
// there. People type whole questions, so a section need not have every word.

const fillers = new Set(`a about all an and any are as at be but by can can't cannot could do does
  doesn't don't even for from get has have how i if in into is it my need not of on or possible should
  that the there this though to unable use used using want way we what when why will with work
  working`.split(/\s+/));
const shownMost = 20;
const saturation = 1.2; // BM25 calls it k1.

// stem makes "drain", "drains", "drained" and "draining" the same word.
function stem(word) {
  return word.replace(/(?<=..[^s])s$/, "").replace(/(?<=...)(ing|ed|e)$/, "");
}

// wordsOf has a name such as "max_body" both whole and in its parts.
function wordsOf(text) {
  const names = text.toLowerCase().match(/[\p{L}\d]+(?:[_-][\p{L}\d]+)*/gu) ?? [];
  return names.flatMap((name) => /[_-]/.test(name) ? [name, ...name.split(/[_-]/)] : name).map(stem);
}

// sectionsWith returns the weight of a word in each section. It takes an unknown word for the
// beginning of one, because it may still be being typed.
function sectionsWith(word) {
  const words = postings.has(word) ? [word] : [...postings.keys()].filter((known) => known.startsWith(word));
  return new Map(words.flatMap((known) => postings.get(known).split(" ")).map((posting) => {
    const [section, weight] = posting.split(":");
    return [index[section], Number(weight)];
  }));
}

// search returns the best sections, each with the position of an excerpt.
function search(text) {
  const typed = text.toLowerCase().split(/[\s?]+/).filter(Boolean), phrase = typed.join(" ");
  const words = new Set(wordsOf(typed.filter((word) => !fillers.has(word)).join(" ") || phrase));
  const rarestFirst = [...words].map((word) => [word, sectionsWith(word)])
    .sort((a, b) => a[1].size - b[1].size);
  const hits = new Map();
  for (const [word, parts] of rarestFirst) {
    const rarity = Math.log(1 + index.length / parts.size);
    for (const [part, weight] of parts) {
      if (!hits.has(part)) hits.set(part, { part, word, score: 0 });
      hits.get(part).score += rarity * weight / (weight + saturation);
    }
  }
  for (const hit of hits.values()) {
    const title = hit.part.title.toLowerCase(), body = hit.part.text.toLowerCase();
    if (hit.part.minor) hit.score /= 2;
    if (title === phrase) hit.score *= 3;
    else if (title.includes(phrase) || body.includes(phrase)) hit.score *= 2;
    hit.at = Math.max(0, body.indexOf(body.includes(phrase) ? phrase : hit.word) - 60);
  }
  return [...hits.values()].sort((a, b) => b.score - a.score).slice(0, shownMost);
}

// excerpt returns about so many characters of text from a position on, in whole words.
function excerpt(text, at, length) {
  const from = text.lastIndexOf(" ", at) + 1;
  const to = text.indexOf(" ", from + length);
  return text.slice(from, to < 0 ? undefined : to);
}
