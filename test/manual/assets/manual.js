"use strict";
const box = document.getElementById("search");
const list = document.getElementById("found");

function show() {
  const hits = search(box.value);
  list.replaceChildren(...hits.map(({ part, at }) => {
    const entry = document.createElement("p"), link = document.createElement("a"), where = document.createElement("small");
    link.href = box.dataset.up + part.page;
    link.textContent = part.title === part.in ? part.title : part.in + ": " + part.title;
    where.textContent = excerpt(part.text, at, 160);
    entry.append(link, where);
    return entry;
  }));
  if (box.value.trim() && !hits.length) list.textContent = "No page has any of these words.";
  list.hidden = !box.value.trim();
}

box.addEventListener("input", show);
document.addEventListener("keydown", (event) => {
  if (event.key === "/" && document.activeElement !== box) { event.preventDefault(); box.focus(); }
  if (event.key === "Escape") { box.value = ""; show(); }
});
list.addEventListener("click", (event) => { if (event.target.closest("a")) list.hidden = true; });
document.getElementById("menu").addEventListener("toggle", (event) => document.querySelector("nav").classList.toggle("open", event.target.open));
